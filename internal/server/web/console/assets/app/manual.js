// The manual: its pages, and a search.
import { get, queryString } from './api.js';
import { h, update } from './dom.js';
import { count } from './format.js';
import { card, fields, filters, link, searchBox, stack } from './widgets.js';

/**
 * @typedef {{tag?: keyof HTMLElementTagNameMap, text?: string, id?: string, link?: string, start?: number, children?: Part[]}} Part
 * @typedef {{name: string, title: string, blocks: Part[]}} Page
 * @typedef {{code?: {title: string, facts?: {label: string, text: string}[]}, hits: {name: string, title: string, excerpt: string}[],
 *   total: number}} Results
 */

/** @param {string} name A page, or PAGE#SECTION. @param {import('./dom.js').Child} text */
export function manualLink(name, text) {
  const [page, section] = name.split('#');
  return link('manual', { page, section }, text);
}

/** Links a finding to its section. A route that gives no answer names none. @param {{manual?: string}} finding */
export const helpLink = finding => manualLink(finding.manual ?? 'troubleshooting', 'Help');

/** @param {Part} part @returns {Node | string} */
function element({ tag, text = '', id, link: target = '', start, children = [] }) {
  const content = [text, ...children.map(element)];
  switch (tag) {
    case undefined: return text;
    case 'a': return manualLink(target, h('span', {}, ...content));
    case 'img': return h('img', { src: `../qmgrd/manual/figure${queryString({ name: target })}`, alt: text });
    case 'table': return h('div', { class: 'scroll', tabindex: 0 }, h('table', {}, ...content));
    default: return h(tag, { 'data-section': id, tabindex: id && -1, start }, ...content);
  }
}

/** @param {Results} results */
const resultList = ({ code, hits, total }) => [
  code && card(code.title, fields((code.facts ?? []).map(fact => [fact.label, fact.text]))),
  h('p', { class: 'muted', role: 'status' }, total > hits.length ? `The best ${hits.length} of ${total} sections` : count(total, 'section')),
  hits.length > 0 && h('div', { class: 'card stack' }, ...hits.map(hit =>
    h('div', {}, manualLink(hit.name, hit.title), h('p', { class: 'muted wrap' }, hit.excerpt)))),
];

/**
 * Gets a page, or only the section if that has moved to another page.
 * @param {string | null} page @param {string | null} section @returns {Promise<Page>}
 */
async function fetchPage(page, section) {
  /** @type {Page} */
  const whole = await get('qmgrd/manual', { page });
  if (!page || !section || whole.blocks.some(block => block.id === section)) return whole;
  return get('qmgrd/manual', { page: `${page}#${section}` }).catch(() => whole);
}

/** @param {import('./view.js').View} view */
export function manualView(view) {
  const page = view.params.get('page'), section = view.params.get('section');
  const search = searchBox('Words, a reason code or an AMQ message', view.params.get('search')), content = stack();
  search.maxLength = 200;
  const apply = () => {
    view.remember(search.value ? { search: search.value } : { page, section });
    reload();
  };
  view.element.classList.add('manual');
  view.show('Manual', filters(apply, search, link('manual', {}, 'Contents')), content);
  const reload = view.load(async () => {
    if (search.value.trim()) {
      /** @type {Results} */
      const results = await get('qmgrd/manual', { search: search.value });
      return () => update(content, ...resultList(results));
    }
    const { title, blocks } = await fetchPage(page, section);
    return () => {
      content.replaceChildren(h('article', { class: 'card' }, h('h1', {}, title), ...blocks.map(element)));
      if (document.activeElement === search) return;
      const heading = content.querySelector(`[data-section="${CSS.escape(section ?? '')}"]`);
      if (!(heading instanceof HTMLElement)) return;
      heading.focus();
      heading.scrollIntoView();
    };
  });
}
