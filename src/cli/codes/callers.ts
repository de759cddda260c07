// Errors of submissions, queries, feeds and the HTTP server.
import { RAISE_BLOCK_LIMIT, SUBMIT_MISSING_LINES } from '../../core/base/remedies.js';
import type { Code } from './code.js';

const OTHERS = 'Other items of the same request or input may be in the chain.';
/** The keys of a file, and of a batch under Idempotency-Key, come from its content: an edit changes all of them. */
const CHANGE_ITEM = 'change the item, and send it without the items that are in the chain';

export const CALLERS = {
  FEED_BROKEN: {
    meaning: 'A feed of committed blocks ended early.',
    causes: ['the sequencer ended'],
    todo: ['run it again'],
  },
  TOO_MANY_FEEDS: {
    meaning: 'The sequencer already serves its maximum number of feeds.',
    causes: ['many readers'],
    todo: ['read from another sequencer'],
  },
  ITEM_REFUSED: {
    meaning:
      'The child that makes the blocks has refused this item, so it is in no block. The error has its reason. ' +
      OTHERS,
    causes: ['an item that the application does not accept, or not in its present state'],
    todo: [
      `${CHANGE_ITEM}; its key may be used again`,
      'to have the same item judged anew: another key, or a minute later',
    ],
  },
  NO_STATE_MACHINE: {
    meaning: 'This sequencer has no child that answers queries.',
    causes: ['it runs without a command after --', 'its child has not named the feature "query" in its hello'],
    todo: ['seq run --apply -- CMD', 'let the child say {"type":"hello","protocol":2,"features":["query"]}'],
  },
  STATE_NOT_READY: {
    meaning: "This sequencer's state cannot answer now: it lacks blocks that the read must see, or its child is down.",
    causes: [
      'a child that is being started, or applies old blocks',
      'a slow or broken link to the nodes, which also ends a feed of items',
      'a height above the head',
    ],
    todo: ['ask another sequencer, or try again', 'seq status'],
  },
  QUERY_FAILED: {
    meaning:
      'The child crashed or hung while it worked on this query, and is started again. Clients do not repeat the ' +
      'query, which would do the same to every replica. After the second time, a sequencer refuses it for a minute.',
    causes: ['a query that the child does not expect', 'a query that takes more than 5 s'],
    todo: ['change the query', 'let the child catch its errors, and answer with a value that says so'],
  },
  ANSWER_TOO_LARGE: {
    meaning: "The child's answer to a query has more than 4 MiB, and is not passed on. The child goes on.",
    causes: ['a query for the whole state'],
    todo: ['ask for a part of it'],
  },
  ITEM_SET_ASIDE: {
    meaning:
      'The exec child failed each time it was offered this item, also when the item was alone. The sequencer no ' +
      "longer offers it, so that other items are not held up. The message has the child's reason. " +
      OTHERS,
    causes: ['an item that the child cannot take', 'a bug of the child'],
    todo: [CHANGE_ITEM, 'fix the child and start the sequencers again: they forget what was set aside'],
  },
  ITEM_TOO_LARGE: {
    meaning: `One item does not fit into one block. ${OTHERS}`,
    causes: ["a line or frame above the lane's limit of a block"],
    todo: [
      'split it',
      RAISE_BLOCK_LIMIT,
      'then go on with seq submit --resume: without it, an edited file has new keys',
    ],
  },
  BATCH_TOO_LARGE: {
    meaning: 'One request has more items than a sequencer accepts at once.',
    causes: ['a large batch'],
    todo: ['send fewer items per request'],
  },
  BODY_TOO_LARGE: {
    meaning: 'The request is larger than a sequencer keeps in memory.',
    causes: ['a large batch', 'a proxy in front of the sequencers has a lower limit'],
    todo: ['send smaller requests', 'raise the limit of the proxy'],
  },
  KEYS_MISSING: {
    meaning:
      'A chain begins so shortly below its last block that keys of the de-duplication window may lie in blocks that ' +
      'were trimmed. An item that is sent again under such a key would be sequenced twice.',
    causes: [
      'a restore to a height below the one at which a trimmed store was first saved',
      'the first backup of a trimmed store was interrupted',
      'a recovery from a store that had not caught up yet',
    ],
    todo: [
      'restore a later height, or complete the backup with seq backup create',
      'otherwise restore with --accept-missing-keys, and send no item again that is older than the first block',
    ],
  },
  KEY_CONFLICT: {
    meaning: `The key of this item was used before for other bytes, so the item is refused. ${OTHERS}`,
    causes: ['one key for two contents', 'a file changed between two submissions'],
    todo: [
      'give only this item a new key; the others keep theirs',
      'after seq submit, seq stream tail --items shows what the chain has',
      SUBMIT_MISSING_LINES,
    ],
  },
  FILE_UNREADABLE: {
    meaning: 'The input file cannot be read.',
    causes: ['permissions', 'a directory'],
    todo: ['ls -l FILE'],
  },
  FRAME_TRUNCATED: {
    meaning: 'The input ends inside a frame.',
    causes: ['a truncated file'],
    todo: ['give the whole file; --resume goes on from there'],
  },
  NOT_TEXT: {
    meaning: 'With --text, the input begins like UTF-16, but is not valid UTF-16.',
    causes: ['a file in another encoding', 'binary data'],
    todo: ['leave out --text: then the bytes are sequenced as they are', 'convert the file to UTF-8 first'],
  },
  INPUT_CHANGED: {
    meaning: 'The input is not the one that was submitted before, so --resume cannot go on.',
    causes: ['the file was changed'],
    todo: ['restore the beginning of the input, and --resume again', SUBMIT_MISSING_LINES],
  },
  RESUME_UNSAFE: {
    meaning: 'The input was submitted before, and --resume cannot tell which of its items are in the chain.',
    causes: ['a damaged state file', 'other flags than in the first run', 'a recovery, after which the keys are gone'],
    todo: ['use the flags of the first run', SUBMIT_MISSING_LINES],
  },
  OUT_OF_ORDER: {
    meaning: `An item was sequenced before an earlier item of the same input. Both are in the chain. ${OTHERS}`,
    causes: [
      'the producer refused the earlier item, the answer was lost, and the next leader took it',
      'its key was used by another submission before',
      'a bug',
    ],
    todo: [
      'seq stream tail --items shows what the chain has',
      SUBMIT_MISSING_LINES,
      'if neither of the first two causes fits, report it with --trace',
    ],
  },
  OUTCOME_UNKNOWN: {
    meaning: 'The request was sent, and it is not known whether it took effect.',
    causes: ['leadership was lost before the commit was established', 'no node confirmed or refused a change in time'],
    todo: [
      'send it again with the same key: it is sequenced once',
      'seq submit --resume',
      'without a key, or from a pipe without --key-prefix: look for it in the chain before you send it again',
      'after a command that changes the cluster: seq status',
    ],
  },
  SHORT_ANSWER: {
    meaning: 'The sequencer answered for fewer items than were sent.',
    causes: ['it ended meanwhile', 'a proxy cut the answer'],
    todo: ['run it again with --resume'],
  },
  REFUSED: {
    meaning: 'The sequencer refused the request.',
    causes: ['see the message'],
    todo: ['use one version of seq everywhere'],
  },
  NOT_LEADER: {
    meaning: 'This sequencer does not lead and knows no leader to forward the request to.',
    causes: ['leadership is moving'],
    todo: ['send the refused items again, under the same keys: in a batch, each line has its own outcome'],
  },
  STOPPING: {
    meaning: 'The sequencer is stopping and accepts no new items.',
    causes: ['SIGTERM'],
    todo: ['send the refused items to another one, under the same keys: in a batch, each line has its own outcome'],
  },
  NO_SEQUENCER: {
    meaning: 'No sequencer answered.',
    causes: ['none runs', 'wrong addresses'],
    todo: ['seq status', 'name a sequencer: --http URL'],
  },
  NO_PROGRESS: {
    meaning: 'Sequencers answer, but nothing was sequenced within the limit.',
    causes: ['no leader', 'no quorum'],
    todo: ['seq status', 'run it again with --resume'],
  },
  TOKEN_NEEDED: {
    meaning: 'The HTTP server wants a bearer token.',
    causes: ['it runs with --http-token-file'],
    todo: ['--http-token-file FILE, or Authorization: Bearer TOKEN'],
  },
  CERTIFICATE_NEEDED: {
    meaning: 'The HTTP server serves only callers with a certificate of its authority.',
    causes: ['it runs with --http-client-ca', 'a certificate of another authority, or one that is no longer valid'],
    todo: ['--http-cert FILE --http-key FILE'],
  },
  FORWARD_DENIED: {
    meaning: 'The leader refused a request that a follower forwarded.',
    causes: ['different tokens on the sequencers', 'certificates of different authorities'],
    todo: ['use one token file, and certificates of one authority, for all of them'],
  },
  BROWSER_REFUSED: {
    meaning: 'Requests from web pages are refused without a token.',
    causes: ['a page in a browser'],
    todo: ['run with --http-token-file and send the token'],
  },
  DUPLICATE_ID: {
    meaning:
      'Another process runs as a sequencer under the same id. The one that leads stays; if neither leads, the ' +
      'older one stays.',
    causes: ['two start commands with one --id', 'a cloned machine: the default id is the host name'],
    todo: ['give every sequencer an --id of its own'],
  },
  LEADER_ADDRESS: {
    meaning: 'Another server answers at the address that the leader announces. No item was accepted.',
    causes: [
      'the leader announces an address that means another machine from here, such as 127.0.0.1',
      'two sequencers announce one address',
      'a proxy or load balancer answers at that address',
    ],
    todo: ['start the leader with --advertise http://HOST:PORT, an address that every sequencer reaches'],
  },
  TOKEN_SCOPE: {
    meaning: 'The token is known, but its scopes do not cover this route or this lane.',
    causes: ['its line in the file of --http-token-file names other scopes, or a pattern that the lane does not fit'],
    todo: [
      'send another token',
      'add the scope (submit, read, metrics, or one for lanes such as read:t-*) to its line',
    ],
  },
  HOST_REFUSED: {
    meaning: 'Without a token and without TLS, the server accepts only requests whose Host header names loopback.',
    causes: [
      'a web page whose host name resolves to 127.0.0.1 (DNS rebinding)',
      'a proxy that passes its own host name on',
    ],
    todo: ['name 127.0.0.1 or localhost in the request', 'run with --http-token-file and send the token'],
  },
  BAD_REQUEST: {
    meaning: 'The request does not follow HTTP or this API.',
    causes: ['a wrong header or path'],
    todo: ['see the message'],
  },
  MALFORMED: {
    meaning: 'The body cannot be read.',
    causes: ['not NDJSON of {key?, data|base64}'],
    todo: ['see the message for the line'],
  },
  ENCODED_BODY: {
    meaning: 'Compressed request bodies are not accepted.',
    causes: ['Content-Encoding'],
    todo: ['send it uncompressed'],
  },
  NO_ROUTE: { meaning: 'There is no such path or method.', causes: ['a typo'], todo: ['GET /v1/status'] },
  REQUEST_TIMEOUT: {
    meaning: 'The request was not complete in time.',
    causes: ['a slow or broken client', 'the sequencer was paused before it had read the request'],
    todo: ['send it again'],
  },
  HEADERS_TOO_LARGE: {
    meaning: "The request's headers are too large.",
    causes: ['a proxy that adds headers'],
    todo: ['send fewer headers'],
  },
  HTTP_ADDRESS: {
    meaning:
      'The value of --http cannot be used: it must be HOST:PORT, and the host must be an address of this machine.',
    causes: ['a typo', 'an address of another machine'],
    todo: ['--http 127.0.0.1:PORT'],
  },
  HTTP_NOT_LOOPBACK: {
    meaning: 'Listening beyond loopback needs a token or TLS.',
    causes: ['--http 0.0.0.0:PORT'],
    todo: ['--http-token-file FILE, or a loopback address'],
  },
  HTTP_TOKEN_FILE: {
    meaning: 'The token file cannot be used.',
    causes: ['missing, empty, or readable by everybody'],
    todo: ['write a long random token to it, mode 0600'],
  },
  PORT_IN_USE: {
    meaning: 'Another process listens on that port.',
    causes: ['a sequencer that still runs'],
    todo: ['choose another port'],
  },
  NOT_FOUND: {
    meaning: 'The requested object does not exist.',
    causes: ['a height below the first block of a store'],
    todo: ['see the message for where it begins'],
  },
} satisfies Record<string, Code>;
