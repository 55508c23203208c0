// The links that copy topics from other clusters.

import { h } from './dom.js';
import { get } from './api.js';
import { command } from './commands.js';
import { empty, section, table } from './layout.js';
import { at } from './router.js';
import { count, counted, duration } from './format.js';

/**
 * @typedef {{name: string, state: string, lagRecords: number | null, lagMs: number | null}} Copy
 * @typedef {Copy & {shownState: string, partitionCount: number, stoppedPartitions: number}} Topic
 * @typedef {{kind: string, subject: string, message: string, item?: string}} Finding
 * @typedef {{outcome: string | null, failedOver: string[], lateWrites: Finding[]}} Records
 * @typedef {Records & {leftBehind: Finding[], leftBehindUnlisted: number}} Verdict
 * @typedef {Copy & {source: string, findings: Finding[], topics: Topic[], verdict: Verdict}} Link
 */

/** The topics and the findings that are shown for each link. */
const shown = 50;

/** @type {Record<string, string>} */
export const kinds = { copying: 'good', stopped: 'bad', failing: 'bad', paused: 'warn' };

/** @type {Record<string, string>} */
const outcomes = { clean: 'good', incomplete: 'bad', unrecorded: 'warn' };

/** @param {string} name */
const state = (name) => h('span', { class: `badge ${kinds[name] ?? ''}` }, name);

/** @param {Topic} a @param {Topic} b */
const worstFirst = (a, b) =>
    b.stoppedPartitions - a.stoppedPartitions || (b.lagMs ?? 0) - (a.lagMs ?? 0);

/** @type {[string, (topic: Topic) => unknown, string?][]} */
const columns = [
    ['Topic', (topic) => h('a', { href: at('topics', topic.name) }, topic.name), 'wide'],
    ['State', (topic) => state(topic.shownState)],
    ['Partitions', (topic) => count(topic.partitionCount), 'number rank2'],
    ['Stopped', (topic) => count(topic.stoppedPartitions), 'number rank2'],
    ['Lag', (topic) => count(topic.lagRecords), 'number'],
    ['Time lag', (topic) => (topic.lagMs === 0 ? '0 s' : duration(topic.lagMs)), 'number'],
];

/** @param {Finding} finding */
const problem = ({ kind, subject, message }) =>
    h(
        'p',
        null,
        h('span', { class: 'badge warn' }, kind),
        subject ? ` ${subject}: ${message}` : ` ${message}`,
    );

/** @param {Verdict} verdict */
function outcome(verdict) {
    if (!verdict.outcome) return null;
    const line = (/** @type {Finding} */ one) => `${one.item ?? one.subject}: ${one.message}`;
    const { failedOver, leftBehindUnlisted } = verdict;
    const lines = [
        failedOver.length ? `${counted(failedOver.length, 'topic')} may lack records.` : '',
        ...verdict.lateWrites.slice(0, shown).map(line),
        ...verdict.leftBehind.map(line),
        leftBehindUnlisted ? `${counted(leftBehindUnlisted, 'other item')} did not carry over.` : '',
    ];
    const badge = h('span', { class: `badge ${outcomes[verdict.outcome] ?? ''}` }, verdict.outcome);
    return h(
        'div',
        null,
        h('p', null, 'Verdict: ', badge),
        lines.filter(Boolean).map((text) => h('p', null, text)),
    );
}

/** @param {Link} link */
function panel(link) {
    const topics = [...link.topics].sort(worstFirst).slice(0, shown);
    const part = topics.length < link.topics.length ? `, of which ${shown} are shown` : '';
    return h(
        'section',
        { class: 'panel', 'aria-label': link.name },
        h('h2', null, link.name, ' ', state(link.state)),
        h('p', null, `${counted(link.topics.length, 'topic')} from ${link.source}${part}.`),
        outcome(link.verdict),
        link.findings
            .filter((one) => one.kind !== 'source-written')
            .slice(0, shown)
            .map(problem),
        table(`Topics of ${link.name}`, columns, topics),
        h('p', null, h('code', null, command('link describe', '--name', link.name))),
    );
}

const advice = () =>
    empty(
        'links',
        'No links yet.',
        'A link copies topics from another cluster at the same offsets, for example:',
        h(
            'p',
            null,
            h(
                'code',
                null,
                command('link create', '--name', 'east', '--source-bootstrap-server', 'east:9092'),
            ),
        ),
    );

/** @param {import('./layout.js').Page} page */
export function links(page) {
    page.title('Links');
    const content = section(page, 'links', 5000, async () => {
        /** @type {{links: Link[]}} */
        const found = await get(['links'], {}, page.signal);
        return found.links.length ? found.links.map(panel) : h('div', { class: 'state' }, advice());
    });
    page.show(h('div', { class: 'head' }, h('h1', null, 'Links')), content);
}
