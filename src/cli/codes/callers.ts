// Errors of submissions, queries, feeds and the HTTP server.
import { RAISE_BLOCK_LIMIT, SUBMIT_MISSING_LINES } from '../../core/errors/remedies.js';
import type { Code } from './code.js';

const OTHERS = 'Other items of the same request or input may be in the chain.';
/** An edited file has new keys, and an edited batch needs a new Idempotency-Key. */
const CHANGE_ITEM = 'correct the item and send it again, leaving out the items that are already in the chain';

export const CALLERS = {
  SEQUENCED: {
    meaning: 'The submission succeeded. All items are committed, and at least one of them was new.',
    causes: [],
    todo: ['no action is needed'],
  },
  KNOWN: {
    meaning: 'The submission added nothing, because all of its items were already in the chain under the same keys.',
    causes: ['the same input was submitted before'],
    todo: ['no action is needed', 'to add the same input a second time on purpose, use a new --key-prefix'],
  },
  FEED_BROKEN: {
    meaning: 'A feed of committed blocks ended unexpectedly.',
    causes: ['the sequencer stopped, or rejected the request for the block feed'],
    todo: ['run the command again'],
  },
  TOO_MANY_FEEDS: {
    meaning: 'The sequencer is already serving its maximum number of block or item feeds.',
    causes: ['too many consumers are reading feeds from this sequencer'],
    todo: ['read from another sequencer'],
  },
  ITEM_REFUSED: {
    meaning:
      'The application (the child process that builds blocks) rejected this item, so it was not ' +
      "committed. The error includes the application's reason. " +
      OTHERS,
    causes: ["the application never accepts this item, or does not accept it in the application's current " + 'state'],
    todo: [
      CHANGE_ITEM,
      'the corrected item may use the same idempotency key',
      'to have the application evaluate the same item again, use another key or wait one minute',
    ],
  },
  NO_STATE_MACHINE: {
    meaning: 'This sequencer cannot answer queries, because it has no child process that supports them.',
    causes: [
      'the sequencer was started without a command after --',
      'the child process did not list the feature "query" in its hello message',
    ],
    todo: [
      'start the sequencer with `seq run --apply -- CMD`',
      'make the child process send {"type":"hello","protocol":2,"features":["query"]}',
    ],
  },
  STATE_NOT_READY: {
    meaning:
      'This sequencer cannot serve the read request yet. Either it lacks blocks that the response must ' +
      'reflect, or its child process is down.',
    causes: [
      'the child process is starting, or is still applying older blocks',
      "the sequencer's network link to the nodes is slow or broken, which also ends the item feeds " + 'that it serves',
      'the requested height is not committed yet',
      'the lane has failed in this process, which then also refuses its submissions',
    ],
    todo: ['retry, or ask another sequencer', 'run `seq status` to check the sequencers'],
  },
  QUERY_FAILED: {
    meaning:
      'The child process crashed or hung on this query, and is being restarted. Clients do not retry ' +
      'the query, because it would cause the same failure on every replica. After a second failure, ' +
      'the sequencer rejects the query for one minute.',
    causes: ['the child process cannot handle this query', 'the query took more than 5 s'],
    todo: ['change the query', 'make the child process catch its errors and return them as an answer'],
  },
  ANSWER_TOO_LARGE: {
    meaning: 'The answer to the query is larger than 4 MiB, so it was discarded. The child process keeps running.',
    causes: ["the query asks for too much of the application's state"],
    todo: ["query a smaller part of the application's state"],
  },
  LANE_FROZEN: {
    meaning: 'An operator has frozen the lane, so it refuses new items. A committed key still gets its receipt.',
    causes: ['planned maintenance with `seq lane freeze`'],
    todo: [
      'wait for the Retry-After time, then send the refused items again under the same keys',
      'an operator can end the freeze with `seq lane freeze LANE --undo`',
    ],
  },
  ITEM_SET_ASIDE: {
    meaning:
      'The child process that builds blocks (the exec producer) failed every time it was given this ' +
      'item, even when the item was on its own. The sequencer now skips the item so that it does not ' +
      "block others. The error includes the producer's reason. " +
      OTHERS,
    causes: [
      'the child process cannot handle this item',
      'the child process has a bug',
      'a service that the child process needs was down',
    ],
    todo: [
      CHANGE_ITEM,
      'or fix the cause and submit the item again; it gets another trial after 30 s, and the pause doubles with ' +
        'each failed trial',
    ],
  },
  ITEM_TOO_LARGE: {
    meaning: 'The item does not fit into one block. ' + OTHERS,
    causes: ["a line or frame is larger than the lane's maximum block size"],
    todo: [
      'split the item',
      RAISE_BLOCK_LIMIT,
      'then continue with `seq submit --resume`; without --resume, every line of an edited file gets a new key',
    ],
  },
  BATCH_TOO_LARGE: {
    meaning: 'The request has more items than a sequencer accepts at once.',
    causes: ['the batch is too large'],
    todo: ['send fewer items per request'],
  },
  BODY_TOO_LARGE: {
    meaning: 'The request body exceeds the size limit.',
    causes: ['the batch is too large', 'a proxy in front of the sequencers has a lower limit on the request body size'],
    todo: ['send smaller requests', "or raise the proxy's limit on the request body size"],
  },
  KEYS_MISSING: {
    meaning:
      'The restored or recovered chain has too few old blocks to cover the de-duplication window. An item that ' +
      'is sent again under a key from a missing block would be committed twice.',
    causes: [
      'the backup was made from a store whose old blocks had already been trimmed, and the restore ' +
        'stops below the height that this store had reached at its first backup',
      'the first backup of a trimmed store was interrupted',
      'a recovery used the store of a sequencer that was still catching up with the chain',
    ],
    todo: [
      'restore to a later height, or complete the backup with `seq backup create`',
      'otherwise restore with --accept-missing-keys, and do not resend items that are older than the first ' +
        'restored block',
    ],
  },
  KEY_CONFLICT: {
    meaning: 'The item was rejected because its idempotency key was already used for different content. ' + OTHERS,
    causes: [
      'two different items have the same key',
      'the input file changed between two submissions',
      'a batch with other items has used the same Idempotency-Key',
    ],
    todo: [
      'give this item a new key, and keep the keys of the other items',
      'send a corrected batch under a new Idempotency-Key, without the lines that have receipts',
      'run `seq stream tail --items` to see which items are in the chain',
      SUBMIT_MISSING_LINES,
    ],
  },
  FILE_UNREADABLE: {
    meaning: 'The input file could not be read.',
    causes: ['this user may not read the file', 'the path is a directory'],
    todo: ['check the file with `ls -l FILE`'],
  },
  FRAME_TRUNCATED: {
    meaning: 'The binary input ends in the middle of a frame.',
    causes: ['the file is truncated'],
    todo: ['submit the complete file with --resume, which continues after the last receipt'],
  },
  NOT_TEXT: {
    meaning: 'The input is not lines of text. It has a NUL byte near its start, or is UTF-16 that was not converted.',
    causes: ['the file is compressed or binary', 'the file is UTF-16, and --text is missing or cannot decode it'],
    todo: ['unpack the file, or convert it to UTF-8', 'use --text for UTF-16, or --binary for frames of any bytes'],
  },
  INPUT_CHANGED: {
    meaning: 'The submission cannot be resumed, because the part of the input that was already submitted has changed.',
    causes: ['the file was edited after the first run'],
    todo: ['restore the beginning of the file, and use --resume again', SUBMIT_MISSING_LINES],
  },
  ALREADY_SUBMITTED: {
    meaning: 'An earlier run has committed lines of this input, and their keys would not prevent a second copy.',
    causes: [
      'the file was corrected or has grown, or --text was added or dropped, which changes its keys',
      'the same lines were piped again, and a pipe gets new keys on every run',
      'the keys have left the de-duplication window',
    ],
    todo: ['use --resume to submit only the rest', 'or use a new --key-prefix to commit every line again on purpose'],
  },
  RESUME_UNSAFE: {
    meaning:
      'The submission cannot be resumed, because it is not possible to tell which of its items are already in ' +
      'the chain.',
    causes: [
      'the resume state file is damaged',
      'the flags differ from those of the first run',
      'the cluster was recovered, and no longer has the idempotency keys of the first run',
    ],
    todo: ['use the same flags as in the first run', SUBMIT_MISSING_LINES],
  },
  OUT_OF_ORDER: {
    meaning: 'An item was committed before an earlier item of the same input. Both are in the chain. ' + OTHERS,
    causes: [
      'the block producer rejected the earlier item, the client never received that rejection, and the ' +
        'next leader accepted the retry of that item',
      "another submission had already used the item's idempotency key",
      'a bug in seq',
    ],
    todo: [
      'run `seq stream tail --items` to see which items are in the chain',
      SUBMIT_MISSING_LINES,
      'if the cause is neither a retried item nor a reused idempotency key, report a bug, with the ' +
        'output of --trace',
    ],
  },
  OUTCOME_UNKNOWN: {
    meaning: 'The request was sent, but it is not known whether it took effect.',
    causes: [
      'the leader lost its lease before it could confirm the commit',
      'the nodes neither confirmed nor rejected a change in time',
      'a retry came so late that its idempotency key may have left the de-duplication window',
    ],
    todo: [
      'if the error is `retryable`, send the item again under the same idempotency key; within the de-duplication ' +
        'window, this is safe',
      'otherwise, or if the key may have been forgotten, first look for the item with `seq trace KEY --search`',
      'for a file, run `seq submit --resume`',
      'if the item had no key, or came from a pipe without --key-prefix, look for it in the chain before you ' +
        'resend it',
      'after a command that changes the cluster, run `seq status` to see its effect',
    ],
  },
  SHORT_ANSWER: {
    meaning: "The sequencer's response has outcomes for fewer items than were sent.",
    causes: ['the sequencer stopped while it was responding', 'a proxy truncated the response'],
    todo: ['run the command again with --resume'],
  },
  REFUSED: {
    meaning: 'The sequencer rejected the request.',
    causes: ["the sequencer's reason is in the error message"],
    todo: ['check that the client and the sequencers run the same release'],
  },
  NOT_LEADER: {
    meaning: 'This sequencer is not the leader, and could not forward the request to a leader.',
    causes: ['the leader is changing'],
    todo: ['send the rejected items again under the same keys; in a batch, check the outcome of each line'],
  },
  STOPPING: {
    meaning: 'The sequencer is shutting down, and accepts no new items.',
    causes: ['it received SIGTERM'],
    todo: [
      'send the rejected items to another sequencer under the same keys; in a batch, check the outcome of each line',
    ],
  },
  NO_SEQUENCER: {
    meaning: 'No sequencer responded.',
    causes: ['no sequencer is running', 'the sequencer addresses are wrong', "the lane's group is down"],
    todo: [
      'run `seq status` to see the sequencers and their addresses',
      "or give a sequencer's address with --http URL",
    ],
  },
  NO_PROGRESS: {
    meaning: 'The sequencers respond, but no item was committed before the time limit.',
    causes: ['there is no leader', 'there is no quorum'],
    todo: ['run `seq status` to find the cause', 'then run the command again with --resume'],
  },
  TOKEN_NEEDED: {
    meaning: 'The sequencer requires a bearer token, and the request had none or a wrong one.',
    causes: ['the sequencer runs with --http-token-file'],
    todo: ['pass --http-token-file FILE, or send the header Authorization: Bearer TOKEN'],
  },
  CERTIFICATE_NEEDED: {
    meaning: 'The sequencer requires a client certificate that is signed by its certificate authority.',
    causes: [
      'the sequencer runs with --http-client-ca, and the client sent no certificate',
      "the client's certificate is from another authority, or has expired",
      'with status 503 or at the end of a feed: it expired, or its CA was removed, after the connection was opened',
    ],
    todo: ['pass --http-cert FILE and --http-key FILE'],
  },
  FORWARD_DENIED: {
    meaning: 'The leader denied access to a request that a follower forwarded.',
    causes: [
      'the sequencers have different tokens',
      "the sequencers' certificates are from different authorities",
      "at the end of a relayed feed: the sequencers' credentials were rotated, so open the feed again",
    ],
    todo: ['give all sequencers the same token file, and certificates from the same authority'],
  },
  BROWSER_REFUSED: {
    meaning: 'The sequencer rejects requests from web pages unless it is protected by a token.',
    causes: ['the request came from a browser (it has an Origin header)'],
    todo: ['start the sequencer with --http-token-file, and send the token'],
  },
  DUPLICATE_ID: {
    meaning:
      'Another running sequencer has the same id. If one of the two is the leader, the leader keeps ' +
      'running; otherwise the older process keeps running.',
    causes: [
      'two sequencers were started with the same --id',
      'a machine was cloned, and the default id is the host name',
    ],
    todo: ['give every sequencer a unique --id'],
  },
  LEADER_ADDRESS: {
    meaning:
      "A follower could not forward the request, because a different server responds at the leader's advertised " +
      'address. No item was accepted.',
    causes: [
      'the leader advertises an address, such as 127.0.0.1, that leads to a different machine when the ' +
        'follower connects to it',
      'two sequencers advertise the same address',
      'a proxy or load balancer responds at that address',
    ],
    todo: ['restart the leader with --advertise http://HOST:PORT, using an address that every sequencer can reach'],
  },
  TOKEN_SCOPE: {
    meaning: 'The token is valid, but its scopes do not allow this route or this lane.',
    causes: [
      "the token's line in the token file lacks the required scope, or its lane pattern does not match " + 'this lane',
    ],
    todo: [
      'use another token',
      "or add the scope to the token's line: submit, read, metrics, or a lane scope such as read:t-*",
    ],
  },
  HOST_REFUSED: {
    meaning:
      'The sequencer has neither a token nor TLS, so it accepts only requests whose Host header is a loopback name.',
    causes: [
      "a web page's host name resolves to 127.0.0.1 (DNS rebinding)",
      'a proxy puts its own host name in the Host header',
    ],
    todo: [
      'use 127.0.0.1 or localhost in the request',
      "with --http-anonymous, give the proxy's URL as --advertise",
      'or start the sequencer with --http-token-file, and send the token',
    ],
  },
  BAD_REQUEST: {
    meaning: 'The HTTP request is not valid for this API.',
    causes: ['a header or the path is wrong'],
    todo: ['correct the request as the error message says (docs/HTTP.md)'],
  },
  MALFORMED: {
    meaning: 'The request could not be parsed.',
    causes: [
      'a line of a batch is not a JSON object with "data" or "base64" and an optional "key"',
      'a query is not valid JSON, or a parameter is not valid',
    ],
    todo: ['correct the part of the request that the error message points out (docs/HTTP.md)'],
  },
  ENCODED_BODY: {
    meaning: 'The sequencer does not accept compressed request bodies.',
    causes: ['the request has a Content-Encoding header'],
    todo: ['send the body uncompressed'],
  },
  NO_ROUTE: {
    meaning: 'The HTTP API has no route with this method and path.',
    causes: ['the method or the path is mistyped'],
    todo: ['see docs/HTTP.md, or GET /v1/openapi.json, for the routes'],
  },
  REQUEST_TIMEOUT: {
    meaning: 'The sequencer did not receive the complete request in time.',
    causes: ['the client or its connection is too slow', 'the sequencer was paused before it had read the request'],
    todo: ['send the request again'],
  },
  HEADERS_TOO_LARGE: {
    meaning: 'The request headers exceed the size limit.',
    causes: ['a proxy adds too many headers'],
    todo: ['send fewer or smaller headers'],
  },
  HTTP_ADDRESS: {
    meaning:
      'The sequencer cannot listen on the given address. It must be HOST:PORT, where HOST is an address of this ' +
      'machine.',
    causes: ['the address is mistyped', 'the address belongs to another machine'],
    todo: ['use a local address, such as --http 127.0.0.1:7070'],
  },
  HTTP_NOT_LOOPBACK: {
    meaning: 'The sequencer refuses to listen on a non-loopback address without a token file or a client CA.',
    causes: ['--http or --admin has an address such as 0.0.0.0:PORT', '--http-cert alone authenticates no caller'],
    todo: [
      'add --http-token-file FILE or --http-client-ca FILE, or listen on a loopback address',
      'behind a gateway that authenticates callers, add --http-anonymous',
    ],
  },
  HTTP_UNPROTECTED: {
    meaning: 'The sequencer refuses to serve HTTP without authentication, because its nodes require credentials.',
    causes: ['--http has a loopback address, and there is neither a token file nor a client CA'],
    todo: [
      'add --http-token-file FILE or --http-client-ca FILE',
      'if everybody on the host may read and submit items, add --http-anonymous',
    ],
  },
  HTTP_TOKEN_FILE: {
    meaning: 'The HTTP token file cannot be used. A running sequencer keeps only the tokens whose lines are unchanged.',
    causes: ['the file is missing, unreadable, empty or malformed'],
    todo: ['write a long random token to the file, and set its mode to 0600'],
  },
  PORT_IN_USE: {
    meaning: 'Another process is already listening on this port.',
    causes: ['an earlier sequencer is still running'],
    todo: ['stop that process, or choose another port'],
  },
  NOT_FOUND: {
    meaning: 'The requested object, such as a snapshot, does not exist on this sequencer.',
    causes: [
      'newer snapshots have replaced the requested snapshot, or the application state in that snapshot ' +
        'may differ from the state on other sequencers',
    ],
    todo: ['list the available snapshots with GET /v1/snapshots'],
  },
} satisfies Record<string, Code>;
