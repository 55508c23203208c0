// The groups that consume a topic.

import { h } from './dom.js';
import { get } from './api.js';
import { command } from './commands.js';
import { lag, state } from './groups.js';
import { empty } from './layout.js';
import { list } from './list.js';
import { at } from './router.js';
import { count, duration } from './format.js';

/** @typedef {{id: string, type: string, state: string, members: number, lag: number, age: number}} Row */

/** @type {import('./list.js').Column<Row>[]} */
const columns = [
    {
        title: 'Group',
        sort: 'id',
        wide: true,
        cell: (row) => h('a', { href: at('groups', row.id) }, row.id),
    },
    {
        title: 'Type',
        rank: 3,
        cell: (row) => row.type.replace(/^./, (letter) => letter.toUpperCase()),
    },
    { title: 'State', rank: 2, cell: (row) => state(row.state) },
    { title: 'Members', number: true, rank: 2, cell: (row) => count(row.members) },
    { title: 'Lag', sort: 'lag', number: true, cell: lag },
    { title: 'Time lag', number: true, cell: (row) => (row.lag === 0 ? '0 s' : duration(row.age)) },
];

/**
 * @param {import('./layout.js').Page} page
 * @param {string} topic
 */
export const consumers = (page, topic) =>
    list(page, {
        name: 'consumers',
        find: 'Search groups',
        sort: 'id',
        every: 10000,
        columns,
        /** @type {(query: object, signal: AbortSignal) => Promise<unknown>} */
        load: (query, signal) => get(['topics', topic, 'consumers'], query, signal),
        empty: () =>
            empty(
                'groups',
                'No group consumes this topic.',
                'Start a consumer with a group.id, for example:',
                h(
                    'p',
                    null,
                    h(
                        'code',
                        null,
                        command('console-consumer', '--topic', topic, '--group', 'my-group'),
                    ),
                ),
            ),
    }).element;
