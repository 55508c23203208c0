// The state of a share group's records.

import { h, fill, sentence } from './dom.js';
import { get } from './api.js';
import { list } from './list.js';
import { at } from './router.js';
import { count, counted, duration } from './format.js';

/**
 * A partition of the group. A figure is null if the partition's leader does not report it.
 * @typedef {object} Row
 * @property {string} topic
 * @property {number} partition
 * @property {number | null} start
 * @property {number | null} lag
 * @property {number | null} inFlight
 * @property {number | null} ready
 * @property {number | null} waiting
 * @property {number | null} age
 * @property {string | null} blockage
 */

/**
 * The totals of all partitions.
 * @typedef {object} Totals
 * @property {number} lag
 * @property {number | null} inFlight
 * @property {number | null} ready
 * @property {number | null} waiting
 * @property {number | null} blockedByKey
 * @property {number | null} deadLettersPending
 * @property {number | null} expired
 * @property {number} unreported the number of partitions without figures
 * @property {Row[]} blocked
 * @property {string | null} problem
 * @property {{topic: string, records: number | null} | null} deadLetters
 */

/**
 * @param {string} title
 * @param {number | null} value
 * @param {string} note
 * @param {{href?: string, isBad?: boolean}} options
 */
const tile = (title, value, note, { href, isBad } = {}) =>
    h(
        href ? 'a' : 'div',
        { class: 'tile', href },
        h('span', null, title),
        h('strong', null, count(value)),
        h('span', { class: isBad ? 'failed' : null }, note),
    );

/** @param {Totals} totals */
function deadLetterTile({ deadLetters, deadLettersPending }) {
    const title = 'Dead letters';
    if (!deadLetters) return tile(title, null, 'not authorized');
    const { topic, records } = deadLetters;
    if (!topic) return tile(title, null, 'no dead-letter topic');
    const pending = deadLettersPending ? `; ${count(deadLettersPending)} not written` : '';
    if (records === null) return tile(title, null, `${topic} not found${pending}`, { isBad: true });
    const options = { href: at('topics', topic), isBad: Boolean(pending) };
    return tile(title, records, `in ${topic}${pending}`, options);
}

/**
 * Links to the oldest unfinished record of a partition.
 * @param {Row} row
 */
const link = (row) =>
    h(
        'a',
        {
            href:
                `${at('topics', row.topic)}?from=offset&at=${row.start ?? 0}` +
                `&partition=${row.partition}`,
        },
        `${row.topic} ${row.partition}`,
    );

/** @param {Totals} totals */
function summary(totals) {
    const waits = totals.blockedByKey
        ? `${count(totals.blockedByKey)} for their key`
        : 'for a retry, delay or key';
    const notes = [
        totals.problem && sentence(`some leaders cannot be queried: ${totals.problem}`),
        totals.expired && `Retention deleted ${counted(totals.expired, 'unfinished record')}.`,
    ].filter(Boolean);
    return [
        h(
            'div',
            { class: 'tiles' },
            tile('Lag', totals.lag, 'unfinished records'),
            tile('Ready', totals.ready, 'can be delivered now'),
            tile('In flight', totals.inFlight, 'held by members'),
            tile('Waiting', totals.waiting, waits),
            deadLetterTile(totals),
        ),
        notes.map((note) => h('p', { class: 'hint failed' }, note)),
        totals.blocked.map((row) =>
            h('p', null, h('strong', null, 'Blocked in '), link(row), `: ${row.blockage}`),
        ),
        totals.unreported > 0 &&
            !totals.problem &&
            h(
                'p',
                { class: 'hint' },
                `Only the lag is known for ${counted(totals.unreported, 'partition')}. A leader ` +
                    'reports the other figures while members fetch from it, unless it runs Apache Kafka.',
            ),
    ];
}

/** @type {import('./list.js').Column<Row>[]} */
const columns = [
    { title: 'Partition', sort: 'partition', wide: true, cell: link },
    { title: 'Start offset', number: true, rank: 3, cell: (row) => count(row.start) },
    { title: 'Lag', sort: 'lag', number: true, cell: (row) => count(row.lag) },
    { title: 'Ready', number: true, rank: 2, cell: (row) => count(row.ready) },
    { title: 'In flight', number: true, cell: (row) => count(row.inFlight) },
    { title: 'Waiting', number: true, rank: 2, cell: (row) => count(row.waiting) },
    { title: 'Oldest record', number: true, rank: 3, cell: (row) => duration(row.age) },
];

/**
 * The queue of a share group: totals, blocking records, and a row for each partition.
 * @param {import('./layout.js').Page} page
 */
export function queue(page) {
    const totals = h('div', { class: 'queue' });
    const table = list(page, {
        name: 'partitions',
        find: 'Search topics',
        sort: 'partition',
        every: 5000,
        /**
         * @param {Record<string, unknown>} query
         * @param {AbortSignal} signal
         */
        async load(query, signal) {
            const response = await get(['groups', page.name, 'queue'], query, signal);
            // Keeping unchanged content keeps the keyboard focus.
            const next = h('div', { class: 'queue' }, summary(response));
            if (!next.isEqualNode(totals)) fill(totals, [...next.childNodes]);
            return response;
        },
        columns,
        empty: () => h('p', null, 'The group has not been assigned any partitions yet.'),
    });
    return h('div', { class: 'listing' }, totals, table.element);
}
