import { h, fill, failure, loading } from './dom.js';
import { get, post } from './api.js';
import { balancer } from './balancer.js';
import { list, paged } from './list.js';
import { change, changeButton, previewButton } from './change.js';
import { command } from './commands.js';
import { configs } from './configs.js';
import { plan } from './topic.js';
import { rebalance, rebalanceProgress } from './rebalance.js';
import { at } from './router.js';
import { bytes, count, counted, duration, unknown } from './format.js';

/** Brokers and their disks, reassignments, repairs, and the metadata quorum. */
export async function brokers(page) {
    page.title('Brokers');
    const nodes = h('section', null, loading('brokers'));
    const quorum = h('section', null, loading('the quorum'));
    const repairs = h('section', null, loading('repairs'));
    const moves = list(page, {
        name: 'reassignments',
        find: 'Search topics',
        sort: 'partition',
        every: 3000,
        load: (query, signal) => get(['reassignments'], query, signal),
        columns: [
            {
                title: 'Partition',
                sort: 'partition',
                wide: true,
                cell: (row) =>
                    h(
                        'a',
                        { href: at('topics', row.topic, 'partitions') },
                        `${row.topic} ${row.partition}`,
                    ),
            },
            { title: 'Adding', rank: 2, cell: (row) => row.adding.join(', ') || unknown },
            { title: 'Removing', rank: 2, cell: (row) => row.removing.join(', ') || unknown },
            {
                title: 'Copied',
                cell: (row) => [
                    h('progress', {
                        max: row.bytes || 1,
                        value: row.bytes ? row.copied : 0,
                        'aria-label': `Progress of ${row.topic} ${row.partition}`,
                    }),
                    ` ${bytes(row.copied)} of ${bytes(row.bytes)}`,
                ],
            },
            {
                title: 'Actions',
                cell: (row) =>
                    changeButton('Cancel', () => cancel(row, moves, automatic.isOn()), {
                        class: 'quiet',
                        'aria-label': `Cancel the reassignment of ${row.topic} ${row.partition}`,
                    }),
            },
        ],
        empty: () => h('p', null, 'No reassignments in progress.'),
    });
    const run = rebalanceProgress(page);
    const automatic = balancer(page);
    page.show(
        h(
            'div',
            { class: 'head' },
            h('h1', null, 'Brokers'),
            h(
                'div',
                { class: 'actions' },
                previewButton('Rebalance', 'Preview a rebalance', () =>
                    rebalance(() => [run.refresh(), moves.refresh()], automatic.isOn()),
                ),
                h(
                    'a',
                    { class: 'button', href: at('brokers', 'default') },
                    'Cluster-wide configuration',
                ),
            ),
        ),
        nodes,
        automatic.element,
        h('h2', null, 'Reassignments'),
        run.element,
        moves.element,
        h('h2', null, 'Damage and repairs'),
        repairs,
        h('h2', null, 'Metadata quorum'),
        quorum,
    );
    const brokerPages = paged('brokers', brokerText, nodeTable);
    const quorumPages = paged('nodes', (row) => `${row.id} ${row.role}`, quorumTable);
    const hint = h('p', { class: 'hint' });
    const repairPages = paged('repairs', (row) => `${row.topic} ${row.state}`, repairTable);
    const scrubHint = h('p', { class: 'hint' });
    const refresh = () => {
        part(page, repairs, ['repairs'], (found) => {
            scrubHint.textContent = scrubText(found);
            const others = otherFindings(found);
            const table = found.rows.length || !others.length ? [repairPages.show(found.rows)] : [];
            return [...others, ...table, scrubHint];
        });
        part(page, nodes, ['brokers'], ({ rows }) => [brokerPages.show(rows)]);
        part(page, quorum, ['quorum'], ({ rows, epoch }) => {
            hint.textContent = `Epoch ${epoch}, ${counted(rows.length, 'node')}.`;
            return [quorumPages.show(rows), hint];
        });
    };
    page.every(5000, refresh);
    refresh();
}

/** Fills a part of the page by itself: what one request may not see does not hide the rest. */
async function part(page, element, path, draw) {
    try {
        const content = draw(await get(path, {}, page.signal));
        // Inserting the same nodes again would take the focus from the search field.
        if (content[0].parentNode !== element) fill(element, content);
    } catch (error) {
        if (error.name !== 'AbortError') fill(element, failure(error));
    }
}

const head = (titles) =>
    h(
        'thead',
        null,
        h(
            'tr',
            null,
            titles.map(([title, kind]) => h('th', { class: kind }, title)),
        ),
    );

const brokerText = (row) =>
    `${row.id} ${row.host}:${row.port} ${row.rack ?? ''} ${row.isFenced ? 'offline' : ''}`;

function nodeTable(rows) {
    return h(
        'div',
        { class: 'result' },
        h(
            'table',
            { class: 'plain', 'aria-label': 'Brokers' },
            head([
                ['Broker'],
                ['Address', 'wide'],
                ['Rack', 'rank3'],
                ['Leaders', 'number rank2'],
                ['Replicas', 'number rank2'],
                ['Size', 'number rank2'],
                ['Disks'],
            ]),
            h(
                'tbody',
                null,
                rows.map((row) =>
                    h(
                        'tr',
                        null,
                        h(
                            'th',
                            { scope: 'row' },
                            h('a', { href: at('brokers', row.id) }, row.id),
                            row.isFenced && h('span', { class: 'badge bad' }, 'offline'),
                        ),
                        h('td', { class: 'wide' }, `${row.host}:${row.port}`),
                        h('td', { class: 'rank3' }, row.rack ?? unknown),
                        h('td', { class: 'number rank2' }, count(row.leaders)),
                        h('td', { class: 'number rank2' }, count(row.replicas)),
                        h('td', { class: 'number rank2' }, bytes(row.bytes)),
                        h(
                            'td',
                            null,
                            row.problem
                                ? h(
                                      'span',
                                      { class: 'badge warn', title: row.problem },
                                      'unknown',
                                  )
                                : row.disks.map(disk),
                        ),
                    ),
                ),
            ),
        ),
    );
}

function disk(row) {
    if (row.error)
        return h('p', null, h('span', { class: 'badge bad' }, row.error), ` ${row.path}`);
    const used = row.total - row.usable;
    return h(
        'p',
        { class: 'disk' },
        row.total !== null &&
            h('meter', {
                min: 0,
                max: row.total,
                high: row.total * 0.9,
                optimum: 0,
                value: used,
                'aria-label': `Disk usage of ${row.path}`,
            }),
        row.total !== null && ` ${bytes(row.usable)} free `,
        h('code', { class: 'rank2', title: row.path }, row.path),
        row.isCordoned && h('span', { class: 'badge warn' }, 'cordoned'),
    );
}

/** Summarizes the scrubbers, which determine how much the list of damage covers. */
function scrubText({ scrubbers, unknown: silent }) {
    if (!scrubbers.length) return 'No broker of this cluster verifies its logs.';
    const running = scrubbers.filter((row) => row.remaining !== null);
    const remaining = running.reduce((sum, row) => sum + row.remaining, 0);
    const oldest = Math.min(...scrubbers.map((row) => row.verified ?? 0));
    return [
        oldest
            ? `Last verified ${duration(Math.max(0, Date.now() - oldest))} ago.`
            : 'Not all logs have been verified yet.',
        running.length &&
            `Scrubbing on ${counted(running.length, 'broker')}, ${bytes(remaining)} remaining.`,
        silent.length && `No status from ${counted(silent.length, 'broker')}.`,
    ]
        .filter(Boolean)
        .join(' ');
}

/** Returns warnings about the findings that the table of damage omits. */
function otherFindings({ differing, damagedJournals, hasHidden }) {
    return [
        differing && `The replicas of ${counted(differing, 'partition')} differ.`,
        damagedJournals &&
            `Acknowledged records may be lost with ${counted(damagedJournals, 'damaged journal')}.`,
        hasHidden && 'There are findings in topics that you may not describe.',
    ]
        .filter(Boolean)
        .map((text) => h('p', null, text, ' Next step: ', h('code', null, command('scrub status'))));
}

function repairTable(rows) {
    if (!rows.length) return h('p', null, 'No damage is known.');
    return h(
        'div',
        { class: 'result' },
        h(
            'table',
            { class: 'plain', 'aria-label': 'Damage and repairs' },
            head([['Partition'], ['Broker'], ['Offsets', 'rank2'], ['Repair']]),
            h('tbody', null, rows.map(repairRow)),
        ),
    );
}

function repairRow(row) {
    const name = `${row.topic} ${row.partition}`;
    const isBlocked = row.state === 'blocked';
    return h(
        'tr',
        null,
        h('th', { scope: 'row' }, h('a', { href: at('topics', row.topic, 'partitions') }, name)),
        h('td', null, row.broker),
        h('td', { class: 'rank2' }, row.offsets || `segment ${row.segment}`),
        h(
            'td',
            { class: 'repair' },
            h('span', { class: isBlocked ? 'badge bad' : 'badge warn' }, row.state),
            !isBlocked && [
                h('progress', {
                    max: row.bytesTotal || 1,
                    value: row.bytesDone,
                    'aria-label': `Repair of ${name} on broker ${row.broker}`,
                }),
                ` ${bytes(row.bytesDone)} of ${bytes(row.bytesTotal)}`,
            ],
            [row.reason, row.obstacle].map((text) => text && h('p', { class: 'hint' }, text)),
            isBlocked && h('p', null, 'Next step: ', h('code', null, command('scrub status'))),
        ),
    );
}

function quorumTable(rows) {
    const now = Date.now();
    return h(
        'div',
        { class: 'result' },
        h(
            'table',
            { class: 'plain', 'aria-label': 'Metadata quorum' },
            head([
                ['Node'],
                ['Role', 'wide'],
                ['Log end offset', 'number rank2'],
                ['Lag', 'number'],
                ['Last fetch', 'number rank2'],
            ]),
            h(
                'tbody',
                null,
                rows.map((row) =>
                    h(
                        'tr',
                        null,
                        h('th', { scope: 'row' }, row.id),
                        h('td', { class: 'wide' }, row.role),
                        h('td', { class: 'number rank2' }, count(row.end)),
                        h('td', { class: 'number' }, count(row.lag)),
                        h(
                            'td',
                            { class: 'number rank2' },
                            row.lastFetch === null || row.role === 'leader'
                                ? unknown
                                : `${duration(Math.max(0, now - row.lastFetch))} ago`,
                        ),
                    ),
                ),
            ),
        ),
    );
}

function cancel(row, moves, isBalancerOn) {
    change({
        title: `Cancel the reassignment of ${row.topic} ${row.partition}`,
        action: 'Cancel reassignment',
        done: 'The reassignment was cancelled.',
        then: moves.refresh,
        fields: [
            h('p', null, 'The partition keeps its original replicas. Data copied so far is deleted.'),
            isBalancerOn &&
                h('p', null, 'The balancer may start this move again. To prevent that, pause it.'),
        ],
        command: () =>
            `echo '${plan(row.topic, row.partition, row.replicas)}' > plan.json\n` +
            command('reassign-partitions', '--reassignment-json-file', 'plan.json', '--cancel'),
        submit: () => post(['reassignments'], { topic: row.topic, partition: row.partition }),
    });
}

/** The configuration of one broker, or of all. */
export async function broker(page) {
    const title = page.name === 'default' ? 'All brokers' : `Broker ${page.name}`;
    page.title(title);
    const table = await configs(page, 'brokers', page.name);
    page.show(
        h(
            'div',
            { class: 'head' },
            h(
                'div',
                null,
                h('p', { class: 'trail' }, h('a', { href: at('brokers') }, 'Brokers')),
                h('h1', null, title),
                page.name === 'default' &&
                    h(
                        'p',
                        { class: 'facts' },
                        'These defaults apply to every broker that does not override them.',
                    ),
            ),
        ),
        table,
    );
}
