import { h, fill, select } from './dom.js';
import { get, remove } from './api.js';
import { list } from './list.js';
import { change, changeButton, previewButton } from './change.js';
import { command, groupTool } from './commands.js';
import { configs } from './configs.js';
import { queue } from './queue.js';
import { reset } from './resetting.js';
import { empty } from './layout.js';
import { traffic } from './traffic.js';
import { tabs } from './tabs.js';
import { at, go } from './router.js';
import { count, counted, duration, unknown } from './format.js';

const types = [
    ['', 'All types'],
    ['consumer', 'Consumer'],
    ['classic', 'Classic'],
    ['share', 'Share'],
    ['streams', 'Streams'],
];

/** All groups, with how far they are behind. */
export async function groups(page) {
    page.title('Groups');
    const type = select(types, page.query.get('type') ?? '', {
        'aria-label': 'Type',
        onchange: () => {
            page.setQuery({ type: type.value });
            table.refresh();
        },
    });
    const table = list(page, {
        name: 'groups',
        sort: 'id',
        every: 10_000,
        load: (query, signal) => get(['groups'], { ...query, type: type.value }, signal),
        columns: [
            {
                title: 'Group',
                sort: 'id',
                wide: true,
                cell: (row) => h('a', { href: at('groups', row.id) }, row.id),
            },
            {
                title: 'Type',
                sort: 'type',
                rank: 2,
                cell: (row) =>
                    types.find(([name]) => name && name === row.type.toLowerCase())?.[1] ??
                    (row.protocol || unknown),
            },
            { title: 'State', sort: 'state', rank: 2, cell: (row) => state(row.state) },
            {
                title: 'Members',
                sort: 'members',
                number: true,
                rank: 3,
                cell: (row) => count(row.members),
            },
            { title: 'Lag', sort: 'lag', number: true, cell: lag },
        ],
        empty: () =>
            empty(
                'groups',
                'No groups that you are authorized to describe.',
                'A group appears once a consumer with a group.id has connected, for example:',
                h(
                    'p',
                    null,
                    h('code', null, command('console-consumer', '--topic', 'TOPIC', '--group', 'my-group')),
                ),
            ),
        tools: [type],
    });
    page.show(h('div', { class: 'head' }, h('h1', null, 'Groups')), table.element);
}

export const lag = (row) =>
    row.problem ? h('span', { class: 'badge warn', title: row.problem }, 'unknown') : count(row.lag);

export const state = (name) =>
    h('span', { class: `badge ${{ Stable: 'good', Dead: 'bad' }[name] ?? ''}` }, name || 'unknown');

/** One group: where it is, who its members are, and for Streams its topology. */
export async function group(page) {
    const { name, part = 'offsets' } = page;
    page.title(name);
    const found = await get(['groups', name], {}, page.signal);
    const isStreams = found.type === 'Streams';
    const isShare = found.type === 'Share';
    const parts = {
        offsets: () => (isShare ? queue(page) : offsets(page, found)),
        charts: () => traffic(page, { group: name }),
        members: () => members(page, found),
        topology: () => topology(found),
        config: () => configs(page, 'groups', name),
    };
    if (!parts[part])
        throw Object.assign(new Error(`A group has no page named '${part}'`), { status: 404 });
    const facts = [
        `${found.type} group`,
        counted(found.members, 'member'),
        found.assignor && `assignor ${found.assignor}`,
        found.coordinator !== null && `coordinator ${found.coordinator}`,
        found.epoch !== null && `epoch ${found.epoch}`,
    ].filter(Boolean);
    page.show(
        h(
            'div',
            { class: 'head' },
            h(
                'div',
                null,
                h('p', { class: 'trail' }, h('a', { href: at('groups') }, 'Groups')),
                h('h1', null, name),
                h(
                    'p',
                    { class: 'facts' },
                    state(found.state),
                    facts.map((text) => h('span', null, text)),
                ),
            ),
            h(
                'div',
                { class: 'actions' },
                previewButton('Reset offsets', 'Preview a reset', () => reset(found, page.again), { class: 'primary' }),
                changeButton('Delete group', () => drop(found), { class: 'danger' }),
            ),
        ),
        tabs(
            'Group',
            part,
            [
                ['offsets', isShare ? 'Queue' : 'Offsets', at('groups', name)],
                ['charts', 'Charts', at('groups', name, 'charts')],
                ['members', 'Members', at('groups', name, 'members')],
                isStreams && ['topology', 'Topology', at('groups', name, 'topology')],
                found.type !== 'Classic' && [
                    'config',
                    'Configuration',
                    at('groups', name, 'config'),
                ],
            ].filter(Boolean),
        ),
        await parts[part](),
    );
}

function offsets(page, found) {
    const total = h('p', { class: 'facts' });
    const table = list(page, {
        name: 'offsets',
        find: 'Search topics',
        sort: 'partition',
        every: 10_000,
        async load(query, signal) {
            const answer = await get(['groups', found.id, 'offsets'], query, signal);
            const oldest = Math.max(0, ...answer.rows.map((row) => row.age ?? 0));
            fill(
                total,
                h(
                    'span',
                    null,
                    h('strong', null, count(answer.lag)),
                    answer.lag === 1 ? ' record behind' : ' records behind',
                ),
                answer.problem && h('span', { class: 'failed' }, answer.problem),
                oldest > 0 &&
                    h(
                        'span',
                        null,
                        'oldest unconsumed record written ',
                        h('strong', null, duration(oldest)),
                        ' ago',
                    ),
            );
            return answer;
        },
        columns: [
            {
                title: 'Partition',
                sort: 'partition',
                wide: true,
                cell: (row) =>
                    h(
                        'a',
                        {
                            href:
                                `${at('topics', row.topic)}?from=offset&at=${row.committed ?? 0}` +
                                `&partition=${row.partition}`,
                        },
                        `${row.topic} ${row.partition}`,
                    ),
            },
            { title: 'Committed offset', number: true, rank: 2, cell: (row) => count(row.committed) },
            { title: 'End offset', number: true, rank: 3, cell: (row) => count(row.end) },
            { title: 'Lag', sort: 'lag', number: true, cell: (row) => count(row.lag) },
            {
                title: 'Time lag',
                number: true,
                cell: (row) => (row.lag === 0 ? '0 s' : duration(row.age)),
            },
            { title: 'Member', rank: 3, cell: (row) => row.member ?? unknown },
        ],
        empty: () =>
            h('p', null, 'The group has no committed offsets and no assigned partitions.'),
    });
    return h('div', { class: 'listing' }, total, table.element);
}

function members(page, found) {
    return list(page, {
        name: 'members',
        sort: 'client',
        every: 10_000,
        load: (query, signal) => get(['groups', found.id, 'members'], query, signal),
        columns: [
            { title: 'Client', sort: 'client', cell: (row) => row.client },
            { title: 'Host', rank: 2, cell: (row) => row.host.replace(/^\//, '') },
            {
                title: 'Partitions',
                sort: 'partitions',
                number: true,
                cell: (row) => count(row.partitions),
            },
            {
                title: found.type === 'Streams' ? 'Tasks' : 'Topics',
                rank: 2,
                wide: true,
                cell: (row) => (row.tasks.length ? row.tasks : row.topics).join(', ') || unknown,
            },
            {
                title: 'Member',
                rank: 3,
                cell: (row) => (row.instance ? `${row.instance} (${row.id})` : row.id),
            },
        ],
        empty: () => h('p', null, 'The group has no members. Start a consumer with its group.id to add one.'),
    }).element;
}

/** What a Streams application reads, keeps and writes, by parts that work on their own. */
function topology(found) {
    if (!found.topology.length)
        return h('p', { class: 'state' }, 'No member has sent the group’s topology yet.');
    const topics = (title, names) =>
        names.length > 0 &&
        h(
            'div',
            null,
            h('h3', null, title),
            h(
                'ul',
                null,
                names.map((name) => h('li', null, h('a', { href: at('topics', name) }, name))),
            ),
        );
    return h(
        'ol',
        { class: 'topology' },
        found.topology.map((part) =>
            h(
                'li',
                null,
                h(
                    'div',
                    { class: 'flow' },
                    topics('Source topics', part.sources),
                    topics('Repartition sources', part.repartitionSources),
                ),
                h(
                    'div',
                    { class: 'step' },
                    h('h2', null, `Subtopology ${part.id}`),
                    topics('Changelog topics', part.changelogs),
                ),
                h('div', { class: 'flow' }, topics('Repartition sinks', part.repartitionSinks)),
            ),
        ),
    );
}

function drop(found) {
    change({
        title: `Delete group ${found.id}`,
        action: 'Delete group',
        isDangerous: true,
        done: `Group ${found.id} was deleted.`,
        then: () => go(at('groups')),
        fields: [
            h(
                'p',
                null,
                found.members > 0
                    ? `It has ${counted(found.members, 'member')}. Stop them before you delete it.`
                    : 'Its offsets are deleted too. New members start according to ' +
                      `${found.type === 'Share' ? 'share.' : ''}auto.offset.reset.`,
            ),
        ],
        command: () => command(groupTool(found), '--delete', '--group', found.id),
        submit: () => remove(['groups', found.id]),
    });
}
