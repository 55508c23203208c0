import { h, fill } from './dom.js';
import { at, start } from './router.js';
import { get } from './api.js';
import { setCluster } from './commands.js';
import { counted } from './format.js';
import { topics } from './topics.js';
import { topic } from './topic.js';
import { groups, group } from './groups.js';
import { brokers, broker } from './brokers.js';
import { access } from './access.js';
import { connectors, connector } from './connectors.js';

/** Each page with its address; a part that begins with a colon is any text. */
const routes = [
    ['/console', topics],
    ['/console/topics', topics],
    ['/console/topics/:name', topic],
    ['/console/topics/:name/:part', topic],
    ['/console/topics/:name/records/:partition/:offset', topic],
    ['/console/groups', groups],
    ['/console/groups/:name', group],
    ['/console/groups/:name/:part', group],
    ['/console/brokers', brokers],
    ['/console/brokers/:name', broker],
    ['/console/access', access],
    ['/console/access/:part', access],
    ['/console/connectors', connectors],
    ['/console/connectors/:name', connector],
];
const links = [
    ['topics', 'Topics'],
    ['groups', 'Groups'],
    ['brokers', 'Brokers'],
    ['access', 'Access'],
    ['connectors', 'Connectors'],
];

// Colours: the system's, until the user wants others.

const themes = [
    ['', 'Theme: system'],
    ['light', 'Theme: light'],
    ['dark', 'Theme: dark'],
];
const theme = document.getElementById('theme');

function showTheme() {
    const chosen = document.documentElement.dataset.theme ?? '';
    theme.textContent = themes.find(([name]) => name === chosen)[1];
}

theme.addEventListener('click', () => {
    const chosen = document.documentElement.dataset.theme ?? '';
    const [next] = themes[(themes.findIndex(([name]) => name === chosen) + 1) % themes.length];
    if (next) {
        document.documentElement.dataset.theme = next;
        localStorage.setItem('theme', next);
    } else {
        delete document.documentElement.dataset.theme;
        localStorage.removeItem('theme');
    }
    showTheme();
});

/** The head's line on the cluster: calm while all is well. */
async function watchCluster() {
    const place = document.getElementById('cluster');
    try {
        const cluster = await get(['cluster']);
        setCluster(cluster);
        document.querySelector('#nav a[data-section=connectors]').hidden = !cluster.connect;
        const problems = [
            cluster.brokersAway && `${counted(cluster.brokersAway, 'broker')} offline`,
            cluster.withoutLeader &&
                `${counted(cluster.withoutLeader, 'partition')} without a leader`,
            cluster.underReplicated &&
                `${counted(cluster.underReplicated, 'partition')} under-replicated`,
        ].filter(Boolean);
        fill(
            place,
            problems.length
                ? h('span', { class: 'badge bad' }, problems.join(', '))
                : [
                      counted(cluster.brokers, 'broker'),
                      counted(cluster.partitions, 'partition'),
                      'all in sync',
                  ].join(', '),
        );
        place.title = `Cluster ${cluster.clusterID}`;
    } catch {
        fill(place, h('span', { class: 'badge bad' }, 'The cluster is not responding'));
    }
}

fill(
    document.getElementById('nav'),
    links.map(([name, text]) =>
        h('a', { href: at(name), 'data-section': name, hidden: name === 'connectors' }, text),
    ),
);
showTheme();
setInterval(() => {
    if (!document.hidden) watchCluster();
}, 10_000);
watchCluster();
start(routes);
