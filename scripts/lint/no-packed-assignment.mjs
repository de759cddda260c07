// Refuses `[a, b] = [x, y]` and `const [a, b] = [x, y]`: one statement has one line. A swap is allowed.
// The packed form computes every value before it assigns the first. So the fix is offered only where no value can
// notice an assignment that now comes before it.

const STATEMENT_LISTS = new Set(['Program', 'BlockStatement', 'StaticBlock', 'SwitchCase']);
const CALLS = new Set(['CallExpression', 'NewExpression', 'TaggedTemplateExpression']);
const EFFECTS = new Set(['AwaitExpression', 'YieldExpression', 'AssignmentExpression', 'UpdateExpression']);
const FUNCTIONS = new Set(['ArrowFunctionExpression', 'FunctionExpression']);
/** These read nothing of the program but their arguments. */
const HARMLESS_CALL = /^(Map|Set|Number|String|Math\.\w+|Buffer\.alloc|(.*\.)?(clock|performance|Date)\.now)$/;

/** @type {import('eslint').Rule.RuleModule} */
export const noPackedAssignment = {
  meta: { type: 'suggestion', fixable: 'code', schema: [], messages: { packed: 'Write one assignment a line.' } },
  create(context) {
    const source = context.sourceCode;
    const check = (node, left, right, fixOf) => {
      const pairs = pairsOf(left, right);
      if (pairs === undefined || isSwap(source, pairs)) return;
      const fix = source.getCommentsInside(node).length === 0 ? fixOf(source, node, pairs) : undefined;
      context.report({ node, messageId: 'packed', fix: fix && ((fixer) => fixer.replaceText(fix.node, fix.text)) });
    };
    return {
      AssignmentExpression: (node) => check(node, node.left, node.right, assignments),
      VariableDeclarator: (node) => check(node, node.id, node.init, declarations),
    };
  },
};

/** Undefined where the two sides do more than pair off: a hole, a default, a rest, a spread. */
function pairsOf(left, right) {
  if (left.type !== 'ArrayPattern' || right?.type !== 'ArrayExpression') return undefined;
  if (left.elements.length < 2 || left.elements.length !== right.elements.length) return undefined;
  const isPlain = (one) => one !== null && !['AssignmentPattern', 'RestElement', 'SpreadElement'].includes(one.type);
  if (!left.elements.every(isPlain) || !right.elements.every(isPlain)) return undefined;
  return left.elements.map((target, at) => ({ target, value: right.elements[at] }));
}

function isSwap(source, pairs) {
  const sorted = (side) => pairs.map((pair) => source.getText(pair[side]).replaceAll('!', '')).sort();
  return sorted('target').join() === sorted('value').join();
}

function valueText(source, value) {
  return value.type === 'SequenceExpression' ? `(${source.getText(value)})` : source.getText(value);
}

function declarations(source, declarator, pairs) {
  const types = declarator.id.typeAnnotation?.typeAnnotation;
  if (types !== undefined && !types.elementTypes?.every(({ type }) => !/Named|Optional|Rest/.test(type)))
    return undefined;
  // A pattern reads its value at once, and a later value might have changed it.
  const firstPattern = pairs.findIndex(({ target }) => target.type !== 'Identifier');
  if (firstPattern >= 0 && pairs.slice(firstPattern + 1).some(({ value }) => acts(source, value))) return undefined;
  const each = pairs.map(({ target, value }, at) => {
    const type = types === undefined ? '' : `: ${source.getText(types.elementTypes[at])}`;
    return `${source.getText(target)}${type} = ${valueText(source, value)}`;
  });
  const { parent } = declarator;
  const isExported = parent.parent.type === 'ExportNamedDeclaration';
  const standsAlone = parent.declarations.length === 1 && (isExported || STATEMENT_LISTS.has(parent.parent.type));
  const between = standsAlone ? `;\n${isExported ? 'export ' : ''}${parent.kind} ` : ', ';
  return { node: declarator, text: each.join(between) };
}

function assignments(source, node, pairs) {
  if (pairs.some(({ target }) => /Pattern$/.test(target.type))) return undefined;
  const mayReverse = !pairs.some(({ value }) => acts(source, value)) && !pairs.some(({ target }) => isIndexed(target));
  const order = [pairs, ...(mayReverse ? [[...pairs].reverse()] : [])].find((one) => isSafe(source, node, one));
  if (order === undefined) return undefined;
  const text = order.map(({ target, value }) => `${source.getText(target)} = ${valueText(source, value)};`).join('\n');
  const { parent } = node;
  if (parent.type === 'ExpressionStatement')
    return { node: parent, text: STATEMENT_LISTS.has(parent.parent.type) ? text : `{\n${text}\n}` };
  // Without `void`, somebody may use the array that the arrow returns.
  const isVoidBody = parent.operator === 'void' && parent.parent.body === parent;
  if (isVoidBody && source.getTokenBefore(parent).value === '=>') return { node: parent, text: `{\n${text}\n}` };
  return undefined;
}

const isIndexed = (target) => target.type === 'MemberExpression' && target.computed;

function isSafe(source, node, pairs) {
  return pairs.every(({ value }, at) =>
    pairs.slice(0, at).every(({ target }) => !notices(source, node, value, target)),
  );
}

/** Whether the value could differ, or anything else could see the target too early, once the target is set first. */
function notices(source, node, value, target) {
  const parts = evaluated(source, value);
  if (parts.some(({ type }) => EFFECTS.has(type))) return true;
  if (parts.some((part) => isForeignCall(source, part)) && !isPrivate(source, node, target)) return true;
  const getters = gettersAround(source, node);
  if (parts.some((part) => part.type === 'MemberExpression' && getters.includes(part.property.name))) return true;
  if (target.type === 'Identifier')
    return parts.some(({ type, name }) => type === 'Identifier' && name === target.name);
  if (target.type !== 'MemberExpression') return true;
  // Any two names may be the same object.
  return parts.some(
    (part) =>
      part.type === 'SpreadElement' ||
      (CALLS.has(part.type) && part.arguments?.some((one) => source.getText(one) === source.getText(target.object))) ||
      (part.type === 'MemberExpression' &&
        (part.computed || target.computed || part.property.name === target.property.name)),
  );
}

/** A variable that no call can read, and that nobody reads after a call has thrown. */
function isPrivate(source, node, target) {
  if (target.type !== 'Identifier' || source.getAncestors(node).some(({ type }) => type === 'TryStatement'))
    return false;
  const scope = source.getScope(node);
  const variable = scope.references.find(({ identifier }) => identifier === target)?.resolved;
  if (!variable || variable.scope.variableScope.type !== 'function') return false;
  return variable.references.every(({ from }) => from.variableScope === variable.scope.variableScope);
}

function gettersAround(source, node) {
  return source
    .getAncestors(node)
    .flatMap((one) => (one.type === 'ClassBody' ? one.body : []))
    .filter(({ kind }) => kind === 'get')
    .map(({ key }) => key.name);
}

function isForeignCall(source, node) {
  return CALLS.has(node.type) && !HARMLESS_CALL.test(source.getText(node.callee ?? node.tag));
}

function acts(source, value) {
  return evaluated(source, value).some((part) => EFFECTS.has(part.type) || isForeignCall(source, part));
}

/** The nodes that run when the expression does. A function runs only if it is given to a call. */
function evaluated(source, node) {
  if (FUNCTIONS.has(node.type) && !CALLS.has(node.parent.type)) return [];
  const children = (source.visitorKeys[node.type] ?? []).flatMap((key) => node[key] ?? []).filter(Boolean);
  return [node, ...children.flatMap((child) => evaluated(source, child))];
}
