// What a queue is used for, and who reads it.
import { bytes, count } from './format.js';
import { badge } from './widgets.js';

/** @import { Queue } from './traffic.js' */

/** @param {Queue} q */
export const marks = q =>
  Object.entries({ Shared: q.shared, Cluster: q.cluster, Transmission: q.transmission, Backout: q.backout, 'Dead-letter': q.deadLetter })
    .filter(([, applies]) => applies).map(([label]) => badge('muted', label));

/** A lower bound for a shared queue: the group records which members read it, but not with how many handles. @param {Queue} q */
export const consumers = q => q.consumers + q.consumingMembers;

/** @param {Queue} q */
export const readElsewhere = q => q.consumingMembers > 0 && `Open for input on ${count(q.consumingMembers, 'other member')}`;

/** The highest MAXFSIZE, which is also the default. */
const HIGHEST_MAXFSIZE = 267386880;

/** @param {Queue} q */
const maxFSize = q => q.maxBytes / 2 ** 20;

/** @param {Queue} q */
export const doubledMaxFSize = q => Math.min(2 * maxFSize(q), HIGHEST_MAXFSIZE);

/** @param {Queue} q */
export const sizeText = q => `Size ${bytes(q.bytes)}${maxFSize(q) < HIGHEST_MAXFSIZE ? ` of ${bytes(q.maxBytes)}` : ''}`;
