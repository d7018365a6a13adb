// Builds and updates the page. A string always becomes a text node.

/** @typedef {Node | string | false | undefined} Child */
/** @typedef {Record<string, string | number | boolean | undefined>} Attributes */

/** @template {Element} E @param {E} element @param {Attributes} attributes @param {Child[]} children */
function fill(element, attributes, children) {
  for (const [name, value] of Object.entries(attributes)) {
    if (value !== undefined && value !== false) element.setAttribute(name, String(value));
  }
  for (const child of children) if (child) element.append(child);
  return element;
}

/** @template {keyof HTMLElementTagNameMap} T @param {T} tag @param {Attributes} attributes @param {Child[]} children */
export function h(tag, attributes = {}, ...children) {
  return fill(document.createElement(tag), attributes, children);
}

/** @param {keyof SVGElementTagNameMap} tag @param {Attributes} attributes @param {Child[]} children */
export function svg(tag, attributes, ...children) {
  return fill(document.createElementNS('http://www.w3.org/2000/svg', tag), attributes, children);
}

/**
 * Changes only what differs, so that focus, selection and scrolling survive a refresh.
 * A control never becomes one for another target. Event handlers are not carried over: keep controls that have one outside the parent.
 * @param {Element} parent @param {Child[]} children
 */
export function update(parent, ...children) {
  const focused = document.activeElement;
  mergeChildren(parent, h('div', {}, ...children));
  if (focused instanceof HTMLElement && focused !== document.activeElement) focused.focus({ preventScroll: true }); // its row has moved
}

/** The attributes that say what a control acts on. */
const TARGETS = ['href', 'data-command', 'data-record', 'data-remedy', 'data-match', 'data-branch', 'data-retry'];
const CONTROL = TARGETS.map(name => `[${name}]`).join();

/** Only nodes with the same identity are merged. That of a row is the target of its first control. @param {Node} node */
function identity(node) {
  const control = node instanceof HTMLTableRowElement ? node.querySelector(CONTROL) : node;
  return control instanceof Element ? [node.nodeName, ...TARGETS.map(name => control.getAttribute(name))].join('\n') : node.nodeName;
}

/** @param {Element} shown @param {Element} wanted */
function mergeChildren(shown, wanted) {
  /** @type {Map<string, ChildNode[]>} Each list has its first node last. */
  const unused = new Map();
  for (const node of [...shown.childNodes].reverse()) {
    const key = identity(node), alike = unused.get(key) ?? [];
    alike.push(node);
    unused.set(key, alike);
  }
  const nodes = [...wanted.childNodes].map(node => {
    const old = unused.get(identity(node))?.pop();
    return old ? merge(old, node) : node;
  });
  for (const node of [...unused.values()].flat()) node.remove();
  let next = shown.firstChild;
  for (const node of nodes) {
    if (node === next) next = node.nextSibling;
    else shown.insertBefore(node, next);
  }
}

/** Returns the node that is shown afterwards. @param {ChildNode} shown @param {ChildNode} wanted */
function merge(shown, wanted) {
  if (shown.isEqualNode(wanted)) return shown;
  if (!(shown instanceof Element && wanted instanceof Element)) {
    shown.replaceWith(wanted);
    return wanted;
  }
  for (const name of shown.getAttributeNames()) if (!wanted.hasAttribute(name)) shown.removeAttribute(name);
  for (const name of wanted.getAttributeNames()) shown.setAttribute(name, wanted.getAttribute(name) ?? '');
  mergeChildren(shown, wanted);
  return shown;
}
