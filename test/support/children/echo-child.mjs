// A child for `--apply` that returns each query, and the text of each item that is JSON, exactly as it got them.
const say = (line) => process.stdout.write(`${line}\n`);

function resultOf({ data }) {
  const text = Buffer.from(data, 'base64').toString();
  try {
    JSON.parse(text);
    return text.replace(/[\r\n]/g, ' ');
  } catch {
    return 'null';
  }
}

say('{"type":"hello","protocol":2,"features":["query"]}');
let rest = '';
for await (const chunk of process.stdin.setEncoding('utf8')) {
  const lines = (rest + chunk).split('\n');
  rest = lines.pop();
  for (const line of lines) {
    const { type, id, items } = JSON.parse(line);
    if (type === 'open') say('{"type":"opened","lane":"","height":0}');
    if (type === 'committed') say(`{"type":"ack","lane":"","results":[${items.map(resultOf).join()}]}`);
    // The query is the last field of its message.
    if (type === 'query')
      say(`{"type":"answer","lane":"","id":${id},"answer":${line.slice(line.indexOf('"query":') + 8)}`);
  }
}
