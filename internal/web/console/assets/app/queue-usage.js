// What a queue is used for, and who reads it.
import { count } from './format.js';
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
