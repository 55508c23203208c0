// The first page: the cluster's health, its traffic, and what needs attention.

import { h } from './dom.js';
import { get } from './api.js';
import { changeButton } from './change.js';
import { findings } from './findings.js';
import { empty, icon, section, table } from './layout.js';
import { at } from './router.js';
import { create } from './topics.js';
import { traffic } from './traffic.js';
import { bytes, count, counted, duration, rate } from './format.js';

/**
 * Returns what is wrong with the cluster's brokers and partitions.
 * @param {{brokersAway: number, withoutLeader: number, underReplicated: number}} cluster
 */
export const problems = ({ brokersAway, withoutLeader, underReplicated }) =>
    [
        brokersAway ? `${counted(brokersAway, 'broker')} offline` : '',
        withoutLeader ? `${counted(withoutLeader, 'partition')} without a leader` : '',
        underReplicated ? `${counted(underReplicated, 'partition')} under-replicated` : '',
    ].filter(Boolean);

/**
 * @param {string} title
 * @param {string} value
 * @param {string} href
 * @param {string} note
 * @param {boolean} [isBad]
 */
const tile = (title, value, href, note, isBad) =>
    h(
        'a',
        { class: 'tile', href },
        h('span', null, title),
        h('strong', null, value),
        h('span', { class: isBad ? 'failed' : null }, note),
    );

/** @param {{age: number | null, interval: number, isOverdue: boolean}} point */
function recoveryPointTile({ age, interval, isOverdue }) {
    const schedule = interval ? `taken every ${duration(interval)}` : 'taken on request';
    const value = age === null ? 'none yet' : duration(age);
    const note = isOverdue ? 'overdue' : schedule;
    return tile('Recovery point age', value, at('topics'), note, isOverdue);
}

/** @param {string} reason */
function unknownPointTile(reason) {
    return tile('Recovery point age', 'unknown', at('brokers'), reason, true);
}

/** @param {AbortSignal} signal */
async function connectorTile(signal) {
    const href = at('connectors');
    try {
        const { total, failing } = await get(['connectors'], { count: 1 }, signal);
        return tile('Connectors', count(total), href, `${failing || 'none'} failed`, failing > 0);
    } catch (error) {
        const isDenied = /** @type {{status?: number}} */ (error).status === 403;
        return tile(
            'Connectors',
            '–',
            href,
            isDenied ? 'not authorized' : 'unreachable',
            !isDenied,
        );
    }
}

/**
 * Returns the headline. It is green only if all health checks ran and found nothing.
 * @param {{status: string, headline: string}} checked the result of the last run of the checks
 * @param {string[]} current the problems of brokers and partitions, which may be newer
 */
function headline({ status, headline: text }, current) {
    /** @type {Record<string, string>} */
    const kinds = { healthy: 'good', warning: 'warn', critical: 'bad' };
    const kind = current.length ? 'bad' : (kinds[status] ?? 'unknown');
    const parts = [
        current.length > 0 && `${current.join(', ')}.`,
        (status !== 'healthy' || !current.length) && text,
    ];
    const symbol = icon(kind === 'warn' ? 'bad' : kind);
    return h('p', { class: `verdict ${kind}` }, symbol, parts.filter(Boolean).join(' '));
}

/**
 * @param {AbortSignal} signal
 * @param {(headline: string) => void} report receives each result of the health checks
 */
async function health(signal, report) {
    const cluster = await get(['cluster'], {}, signal);
    const checked = await get(['health'], {}, signal);
    if (!checked.isPending) report(checked.headline);
    const { brokers, brokersAway: away, withoutLeader, underReplicated } = cluster;
    const sync = withoutLeader
        ? `${count(withoutLeader)} without a leader`
        : `${underReplicated ? count(underReplicated) : 'none'} under-replicated`;
    const isBehind = withoutLeader + underReplicated > 0;
    const advice = 'Create a topic, then produce a record to it here or from a client at ';
    const first = empty(
        'topics',
        'The cluster has no topics yet.',
        [advice, h('code', null, cluster.bootstrap), '.'],
        changeButton('Create a topic', create, { class: 'primary' }),
    );
    return h(
        'div',
        { class: 'listing' },
        headline(checked, problems(cluster)),
        h(
            'div',
            { class: 'tiles' },
            tile('Brokers', count(brokers), at('brokers'), `${away || 'none'} offline`, away > 0),
            tile('Topics', count(cluster.topics), at('topics'), 'without internal ones'),
            tile('Partitions', count(cluster.partitions), at('topics'), sync, isBehind),
            tile('Storage', bytes(cluster.bytes), at('brokers'), 'in all replicas'),
            cluster.recoveryPoint && recoveryPointTile(cluster.recoveryPoint),
            cluster.recoveryPointError && unknownPointTile(cluster.recoveryPointError),
            cluster.connect && (await connectorTile(signal)),
        ),
        cluster.topics === 0 && h('div', { class: 'result state' }, first),
    );
}

/** @param {AbortSignal} signal */
async function busiest(signal) {
    /** @type {{rows: {name: string, rate: number, bytes: number}[]}} */
    const { rows } = await get(['topics'], { sort: 'rate', order: 'desc', count: 5 }, signal);
    if (!rows.length) return h('p', { class: 'state' }, 'No topics yet.');
    return table(
        'Busiest topics',
        [
            ['Topic', (row) => h('a', { href: at('topics', row.name) }, row.name), 'wide'],
            ['Size', (row) => bytes(row.bytes), 'number'],
            ['Write rate', (row) => rate(row.rate), 'number'],
        ],
        rows,
    );
}

/** @param {AbortSignal} signal */
async function slowest(signal) {
    /** @type {{rows: {id: string, members: number, lag: number}[]}} */
    const { rows } = await get(['groups'], { sort: 'lag', order: 'desc', count: 5 }, signal);
    if (!rows.length) return h('p', { class: 'state' }, 'No consumer has joined a group yet.');
    return table(
        'Groups with the most lag',
        [
            ['Group', (row) => h('a', { href: at('groups', row.id) }, row.id), 'wide'],
            ['Members', (row) => count(row.members), 'number'],
            ['Lag', (row) => count(row.lag), 'number'],
        ],
        rows,
    );
}

/** @param {import('./layout.js').Page} page */
export async function overview(page) {
    const { signal } = page;
    page.title('Overview');
    /** @type {(title: string, body: Node) => Node} */
    const card = (title, body) =>
        h('section', { class: 'result card' }, h('h2', null, title), body);
    const checks = findings(page);
    page.show(
        h('div', { class: 'head' }, h('h1', null, 'Overview')),
        section(page, 'the cluster', 5000, () => health(signal, checks.follow)),
        traffic(page, {}),
        checks.element,
        h(
            'div',
            { class: 'cards' },
            card(
                'Busiest topics',
                section(page, 'topics', 5000, () => busiest(signal)),
            ),
            card(
                'Groups with the most lag',
                section(page, 'groups', 5000, () => slowest(signal)),
            ),
        ),
    );
}
