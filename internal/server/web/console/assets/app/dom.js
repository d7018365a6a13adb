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
 * Event handlers are not carried over: keep controls outside the parent.
 * @param {Element} parent @param {Child[]} children
 */
export function update(parent, ...children) {
  mergeChildren(parent, h('div', {}, ...children));
}

/** @param {Element} shown @param {Element} wanted */
function mergeChildren(shown, wanted) {
  const before = [...shown.childNodes], after = [...wanted.childNodes];
  after.forEach((node, i) => (before[i] ? merge(before[i], node) : shown.append(node)));
  for (const node of before.slice(after.length)) node.remove();
}

/** @param {ChildNode} shown @param {ChildNode} wanted */
function merge(shown, wanted) {
  if (shown.isEqualNode(wanted)) return;
  if (!(shown instanceof Element && wanted instanceof Element) || shown.tagName !== wanted.tagName) {
    shown.replaceWith(wanted);
    return;
  }
  for (const name of shown.getAttributeNames()) if (!wanted.hasAttribute(name)) shown.removeAttribute(name);
  for (const name of wanted.getAttributeNames()) shown.setAttribute(name, wanted.getAttribute(name) ?? '');
  mergeChildren(shown, wanted);
}
