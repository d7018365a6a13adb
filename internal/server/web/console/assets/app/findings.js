// The findings of qmgrd top.
import { startChannel } from './command.js';
import { h } from './dom.js';
import { helpLink } from './manual.js';
import { badge } from './widgets.js';

/**
 * @typedef {{severe: boolean, kind: string, name: string, problem: string, cause: string, ended?: boolean, effects?: Finding[],
 *   manual?: string}} Finding
 * @typedef {(finding: Finding) => import('./dom.js').Child} Subject Names or links what a finding is about.
 */

/** @param {Finding} f */
export const problemBadge = f => badge(f.severe ? 'bad' : 'warn', f.problem);

/** @param {Finding} f @param {Subject} subject */
export const effectList = (f, subject) => f.effects && h('ul', { class: 'effects', 'aria-label': 'Effects' }, ...f.effects.map(effect =>
  h('li', {}, problemBadge(effect), effect.name && `${effect.kind} `, subject(effect), effect.name && effect.cause && ': ', effect.cause)));

/** The button that ends a finding of this queue manager, if there is one. @param {Finding} f */
export const remedyFor = f => f.kind === 'channel' && f.problem === 'Stopped' && f.name && startChannel(f.name);

/** @param {Finding} f */
export const hasEnded = f => [f, ...f.effects ?? []].every(one => one.ended);

/** A finding of any queue manager. @param {Finding} f @param {{past?: boolean, local?: boolean}} about */
export const findingBlock = (f, { past, local }) => h('div', { class: 'finding' },
  h('p', {}, past ? badge('muted', `Recently: ${f.problem}`) : problemBadge(f), h('strong', {}, f.name && `${f.kind} ${f.name}`)),
  h('p', {}, f.cause, ' ', helpLink(f), ' ', local && remedyFor(f)), effectList(f, effect => effect.name));

/**
 * Leaves out the findings that are shown below their cause. A cause is severe if one of its effects is.
 * @param {Finding[]} [list] @param {Finding[]} [causes]
 */
export function nested(list = [], causes = list) {
  const effects = causes.flatMap(f => f.effects ?? []).filter(effect => effect.name);
  return list.filter(f => !effects.some(effect => effect.kind === f.kind && effect.name === f.name && effect.problem === f.problem))
    .map(f => ({ ...f, severe: f.severe || (f.effects ?? []).some(effect => effect.severe) }))
    .sort((a, b) => Number(b.severe) - Number(a.severe));
}
