// The balancer's status, and the button that pauses it.

import { h, fill, failure } from './dom.js';
import { get, isReadOnly, post, remove } from './api.js';
import { change, changeButton } from './change.js';
import { command } from './commands.js';
import { paged } from './list.js';
import { at } from './router.js';
import { bytes, count, counted, duration } from './format.js';

/**
 * @typedef {{topic: string, partition: number}} Partition
 *
 * @typedef {Partition & {from: number[], to: number[], bytes: number, copiedBytes?: number}} Move
 *
 * @typedef {object} Status
 * @property {number} broker
 * @property {string} mode
 * @property {string} activity
 * @property {string} explanation
 * @property {number} completedCount
 * @property {number} runningCount
 * @property {number} plannedCount
 * @property {number} bytesLeft
 * @property {number} bytesPerSecond
 * @property {number | null} secondsLeft
 * @property {Move[]} moves
 * @property {({text: string} & Partial<Partition>)[]} problems
 * @property {number[]} drainedBrokers
 *
 * @typedef {object} Overview
 * @property {string} mode
 * @property {boolean} isPaused
 * @property {boolean} mayPause
 * @property {number[]} marked
 * @property {string[]} remarks
 * @property {Status | null} status
 * @property {string[]} purposes one for each of the status's moves
 *
 * @typedef {Move & {purpose: string}} Row
 */

/** @type {Record<string, string>} */
const badges = { idle: 'good', moving: 'good', blocked: 'bad', paused: 'warn', advising: 'warn' };

/** @param {number[]} ids */
const brokerList = (ids) => `${ids.length === 1 ? 'broker' : 'brokers'} ${ids.join(', ')}`;

/** @param {Partial<Partition>} row */
const partitionLink = ({ topic, partition }) =>
    h('a', { href: at('topics', topic, 'partitions') }, `${topic} ${partition}`);

/**
 * Returns the section, which is hidden if the cluster has no balancer, and a function that returns
 * whether the balancer is on.
 * @param {import('./layout.js').Page} page
 */
export function balancer(page) {
    /** @type {Overview | undefined} */
    let known;
    /** The response that is displayed, as JSON. */
    let drawn = '';
    const toggle = changeButton('Pause', () => setPaused(!known?.isPaused, refresh), {
        hidden: true,
    });
    const body = h('div');
    const text = (/** @type {Row} */ row) => `${row.topic} ${row.purpose}`;
    const moves = paged('moves', text, moveTable);
    const table = h('div', { hidden: true }, moves.show([]));
    const rest = h('p', { class: 'hint', hidden: true });
    const element = h(
        'section',
        { class: 'balancer', 'aria-label': 'Balancer', hidden: true },
        h('div', { class: 'tools' }, h('h2', null, 'Balancer'), toggle),
        body,
        table,
        rest,
    );

    /** @param {Overview} overview */
    function draw({ mode, isPaused, mayPause, marked, remarks, status, purposes }) {
        element.hidden = !mode;
        if (!mode) return;
        toggle.hidden = mode !== 'on' && !isPaused;
        toggle.textContent = isPaused ? 'Resume' : 'Pause';
        toggle.setAttribute('aria-label', `${toggle.textContent} the balancer`);
        if (!isReadOnly) {
            toggle.disabled = !mayPause;
            toggle.title = mayPause ? '' : 'This requires ALTER_CONFIGS on the cluster';
        }
        fill(
            body,
            status ? summary(status, marked) : absence(mode),
            remarks.map((remark) => h('p', { class: 'hint warn' }, remark)),
        );
        const rows = (status?.moves ?? []).map((row, index) => ({
            ...row,
            purpose: purposes[index],
        }));
        moves.show(rows);
        table.hidden = !rows.length;
        const unlisted = status ? status.runningCount + status.plannedCount - rows.length : 0;
        rest.hidden = unlisted <= 0;
        rest.textContent = `${counted(unlisted, 'move')} not listed.`;
    }

    async function refresh() {
        try {
            const found = await get(['balancer'], {}, page.signal);
            known = found;
            // Redrawing would clear a selection of the text.
            if (JSON.stringify(found) !== drawn) draw(found);
            drawn = JSON.stringify(found);
        } catch (error) {
            if (page.signal.aborted) return;
            drawn = '';
            element.hidden = false;
            table.hidden = true;
            rest.hidden = true;
            fill(body, failure(error));
        }
    }

    page.every(3000, refresh);
    refresh();
    return { element, isOn: () => known?.mode === 'on' };
}

/** @param {string} mode */
function absence(mode) {
    if (mode !== 'off') {
        return h('p', null, `martlet.balance is ${mode}, but no broker reports the status yet.`);
    }
    return h(
        'p',
        null,
        'The balancer is off. To preview its moves, set ',
        h('code', null, 'martlet.balance'),
        ' to ',
        h('code', null, 'advise'),
        ' in the ',
        h('a', { href: at('brokers', 'default') }, 'defaults of all brokers'),
        '.',
    );
}

/**
 * @param {Status} status
 * @param {number[]} marked
 */
function summary(status, marked) {
    const drained = status.drainedBrokers;
    const pending = marked.filter((id) => !drained.includes(id));
    return [
        h(
            'p',
            null,
            h('span', { class: `badge ${badges[status.activity] ?? ''}` }, status.activity),
            ` ${status.explanation}`,
        ),
        progress(status),
        status.problems.map((problem) =>
            h(
                'p',
                null,
                h('span', { class: 'badge warn' }, 'problem'),
                ` ${problem.text}`,
                problem.topic !== undefined && [' Example: ', partitionLink(problem)],
            ),
        ),
        drained.length > 0 &&
            h(
                'p',
                null,
                `Marked for removal and drained: ${brokerList(drained)}. `,
                'Before you stop a node that is also a controller, remove it from the quorum.',
            ),
        pending.length > 0 &&
            h('p', null, `Marked for removal, but not drained or not registered: ${brokerList(pending)}.`),
        h('p', { class: 'hint' }, `Mode ${status.mode}, run by broker ${status.broker}.`),
    ];
}

/** @param {Status} status */
function progress(status) {
    const { completedCount: done, runningCount: running, plannedCount: planned } = status;
    if (running + planned === 0) return null;
    const max = done + running + planned;
    const time =
        status.secondsLeft === null ? '' : `, about ${duration(status.secondsLeft * 1000)} left`;
    return h(
        'p',
        null,
        status.activity === 'moving' && [
            h('progress', { max, value: done, 'aria-label': 'Progress of the balancer' }),
            ' ',
        ],
        `${counted(done, 'move')} completed, ${count(running)} running, ${count(planned)} planned; ` +
            `${bytes(status.bytesLeft)} to copy at up to ${bytes(status.bytesPerSecond)}/s for ` +
            `each broker${time}.`,
    );
}

/** @param {Row[]} rows */
function moveTable(rows) {
    const titles = [['Partition'], ['From', 'rank2'], ['To'], ['Purpose', 'wide rank2'], ['Copied']];
    const line = (/** @type {Row} */ row) =>
        h(
            'tr',
            null,
            h('th', { scope: 'row' }, partitionLink(row)),
            h('td', { class: 'rank2' }, row.from.join(', ')),
            h('td', null, row.to.join(', ')),
            h('td', { class: 'wide rank2' }, row.purpose),
            h(
                'td',
                null,
                row.copiedBytes === undefined
                    ? `planned, ${bytes(row.bytes)}`
                    : `${bytes(row.copiedBytes)} of ${bytes(row.bytes)}`,
            ),
        );
    const head = titles.map(([title, kind]) => h('th', { class: kind }, title));
    return h(
        'div',
        { class: 'result' },
        h(
            'table',
            { class: 'plain', 'aria-label': 'Moves of the balancer' },
            h('thead', null, h('tr', null, head)),
            h('tbody', null, rows.map(line)),
        ),
    );
}

/**
 * @param {boolean} isPaused
 * @param {() => unknown} then
 */
function setPaused(isPaused, then) {
    const action = isPaused ? 'Pause' : 'Resume';
    const effect = isPaused
        ? 'The balancer cancels its moves, whose copied data is deleted, and starts no others.'
        : 'The balancer starts moves again, if martlet.balance is on.';
    change({
        title: `${action} the balancer`,
        action,
        done: isPaused ? 'The pause is set.' : 'The pause is removed.',
        then,
        fields: [h('p', null, effect)],
        command: () => command(`rebalance ${action.toLowerCase()}`),
        submit: () => (isPaused ? post(['balancer', 'pause'], {}) : remove(['balancer', 'pause'])),
    });
}
