// The state of a share group's records.

import { h, fill, field, sentence } from './dom.js';
import { get, post, isReadOnly } from './api.js';
import { change, changeButton } from './change.js';
import { command } from './commands.js';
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

const recordCommands = {
    retry: {
        action: 'Retry now',
        effect: 'Ends the retry backoff or the header delay of one record.',
        done: 'The record is due now.',
    },
    skip: {
        action: 'Skip record',
        effect: 'Finishes one record. It is not delivered again, and no dead letter is written.',
        done: 'The record was skipped.',
    },
};

/**
 * Opens the dialog that retries or skips a record.
 * @param {'retry' | 'skip'} verb
 * @param {string} group
 * @param {Row | undefined} row the partition whose oldest unfinished record is proposed
 * @param {() => unknown} then
 */
function changeRecord(verb, group, row, then) {
    const { action, effect, done } = recordCommands[verb];
    const topic = h('input', { required: true, value: row?.topic, autocomplete: 'off' });
    const [partition, offset] = [row?.partition, row?.start].map((value) =>
        h('input', { type: 'number', min: 0, required: true, value }),
    );
    const record = () => `${topic.value}:${partition.value}:${offset.value}`;
    change({
        title: `${action} in ${group}`,
        action,
        isDangerous: verb === 'skip',
        done,
        then,
        fields: [
            h('p', null, effect),
            field('Topic', topic),
            h('div', { class: 'fields' }, field('Partition', partition), field('Offset', offset)),
        ],
        command: () => command('share-groups', '--group', group, `--${verb}-record`, record()),
        submit: () =>
            post(['groups', group, verb], {
                topic: topic.value,
                partition: Number(partition.value),
                offset: Number(offset.value),
            }),
    });
}

/**
 * Opens the dialog that redrives dead letters.
 * @param {string} group
 * @param {(report: string) => unknown} then
 */
function redrive(group, then) {
    const omit = h('input', { type: 'checkbox' });
    const flags = () => (omit.checked ? ['--omit-missing'] : []);
    change({
        title: `Redrive the dead letters of ${group}`,
        action: 'Redrive',
        fields: [
            h(
                'p',
                null,
                'Produces the original of each dead letter that has not been redriven yet to its ' +
                    'partition again. Every group that reads the topic receives these records.',
            ),
            h('label', { class: 'check' }, omit, 'Omit dead letters whose record is missing'),
        ],
        command: () => command('share-groups', '--group', group, '--redrive', '--execute', flags()),
        async submit() {
            const { redriven, warnings, isComplete } = await post(['groups', group, 'redrive'], {
                omitMissing: omit.checked,
            });
            const rest = isComplete ? [] : ['More remain: redrive again to continue.'];
            return [`Redrove ${counted(redriven, 'dead letter')}.`, ...warnings, ...rest].join(' ');
        },
        then,
    });
}

/**
 * The queue of a share group: totals, blocking records, and a row for each partition.
 * @param {import('./layout.js').Page} page
 */
export function queue(page) {
    const totals = h('div', { class: 'queue' });
    const report = h('p', { role: 'status' });
    const redriving = changeButton(
        'Redrive dead letters',
        () => redrive(page.name, (text) => fill(report, text)),
        { disabled: true },
    );
    /** @type {Row | undefined} */
    let proposed;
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
            proposed =
                response.blocked[0] ?? response.rows.find((/** @type {Row} */ row) => row.lag);
            redriving.disabled = isReadOnly || !response.deadLetters?.topic;
            // Keeping unchanged content keeps the keyboard focus.
            const next = h('div', { class: 'queue' }, summary(response));
            if (!next.isEqualNode(totals)) fill(totals, [...next.childNodes]);
            return response;
        },
        columns,
        empty: () => h('p', null, 'The group has not been assigned any partitions yet.'),
    });
    const actions = h(
        'div',
        { class: 'actions' },
        changeButton('Retry a record', () => changeRecord('retry', page.name, proposed, table.refresh)),
        changeButton('Skip a record', () => changeRecord('skip', page.name, proposed, table.refresh)),
        redriving,
    );
    const header = h('div', { class: 'queue' }, totals, actions, report);
    return h('div', { class: 'listing' }, header, table.element);
}
