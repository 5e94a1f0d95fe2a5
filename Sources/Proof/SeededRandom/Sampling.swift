internal import Glibc

/// Whether tests run all their cases, as they do under `./Tests/run NAME`, `--long` and `--all`.
package let isLongRun = getenv("CONCLAVE_LONG").map { $0.pointee != 0 } ?? false

/// Returns all of a slow test's seeds in a long run, and otherwise the first quarter.
package func sampled(_ seeds: some Collection<UInt64>) -> [UInt64] {
    Array(seeds.prefix(isLongRun ? seeds.count : (seeds.count + 3) / 4))
}
