import Testing

@testable import MartletServer

struct ContainerSupportTests {
    @Test func nodeStaysCaughtUp() {
        let catchUp = CatchUp()
        let states = [(false, true), (true, false), (true, true), (false, false)]
        let obstacles = states.map { state in
            catchUp.obstacle(hasController: { state.0 }, isInSync: { state.1 })
        }
        #expect(obstacles == [.noController, .replicasBehind, nil, nil])
    }

    @Test func memoryLimitIsTheLowestOfTheGroupAndItsAncestors() {
        let cases: [(groups: String, files: [String: String], limit: Int?)] = [
            ("0::/\n", ["memory.max": "512\n"], 512),
            ("0::/\n", ["memory.max": "max\n"], nil),
            ("0::/a/b\n", ["a/memory.max": "256\n", "a/b/memory.max": "512\n"], 256),
            ("5:cpu:/c\n4:memory:/a\n0::/\n", ["memory/a/memory.limit_in_bytes": "64\n"], 64),
            ("4:memory:/docker/1\n", ["memory/memory.limit_in_bytes": "32\n"], 32),
            ("malformed\n:\n", ["memory.max": "512\n"], nil),
        ]
        let limits = cases.map { one in
            ControlGroup.memoryLimit { path in
                path == "/proc/self/cgroup"
                    ? one.groups : one.files[String(path.trimmingPrefix("/sys/fs/cgroup/"))]
            }
        }
        #expect(limits == cases.map(\.limit))
    }
}
