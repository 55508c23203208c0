// The commands of `martlet` that do the same as the page.

let cluster = { bootstrap: 'localhost:9092', isSecured: false };

export function setCluster(known) {
    cluster = known;
}

/** A word as a shell takes it. */
export function quote(word) {
    const text = String(word);
    return /^[A-Za-z0-9_@%+=:,./-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`;
}

/** `martlet TOOL …` with what every tool needs to reach the cluster; a tool may have a verb. */
export function command(tool, ...words) {
    const login = cluster.isSecured ? ['--command-config', 'client.properties'] : [];
    return [
        'martlet',
        ...tool.split(' '),
        '--bootstrap-server',
        cluster.bootstrap,
        ...login,
        ...words.flat(),
    ]
        .map(quote)
        .join(' ');
}

/** What asks a Connect worker, for which `martlet` has no tool: its API is Kafka Connect's. */
export function connectCommand(method, path, body) {
    const content = body
        ? ['-H', 'Content-Type: application/json', '-d', JSON.stringify(body)]
        : [];
    return ['curl', '-X', method, ...content, `${cluster.connect}${path}`].map(quote).join(' ');
}

/** `--add-config` with any value: one with a comma is a list in brackets. */
export const setting = (name, value) =>
    value.includes(',') ? `${name}=[${value}]` : `${name}=${value}`;
