import Foundation
import Testing

/// A parser under test, as called by libFuzzer and the tests. A trap, a hang or a failed `precondition` in `run` is a
/// bug.
struct FuzzTarget: Sendable, CustomTestStringConvertible {
    static let all: [FuzzTarget] = [
        http, json, query, sigv4, policies, jwt, keySets, schedules, environment, peerFrames, regionFrames, snapshots,
        logSegments, auditFiles, auditArchive, profiles, templates, properties, yamlSecrets, kubernetesSecrets,
        importGuards, applyFile, proxyHeader, logins, appTokens, appTokenSettings,
    ]

    let name: String
    /// Valid inputs from which the fuzzer starts.
    let seeds: [[UInt8]]
    /// Returns whether the parser accepted the input.
    let run: @Sendable ([UInt8]) -> Bool

    init(_ name: String, seeds: [[UInt8]], _ run: @escaping @Sendable ([UInt8]) -> Bool) {
        self.name = name
        self.seeds = seeds
        self.run = run
    }

    init(_ name: String, texts: [String], _ run: @escaping @Sendable ([UInt8]) -> Bool) {
        self.init(name, seeds: texts.map { Array($0.utf8) }, run)
    }

    var testDescription: String { name }
}

extension [UInt8] {
    var text: String { String(decoding: self, as: UTF8.self) }
}

@Suite("fuzzing")
struct FuzzTests {
    @Test("each parser accepts its seeds and survives their prefixes", arguments: FuzzTarget.all)
    func seeds(target: FuzzTarget) {
        for (number, seed) in target.seeds.enumerated() {
            #expect(target.run(seed), "seed \(number)")
            for count in stride(from: 0, to: seed.count, by: seed.count / 16 + 1) {
                _ = target.run(Array(seed.prefix(count)))
            }
        }
    }
}

#if CONCLAVE_FUZZING
    @_silgen_name("LLVMFuzzerRunDriver")
    private func runDriver(
        _ count: UnsafeMutablePointer<CInt>,
        _ arguments: UnsafeMutablePointer<UnsafeMutablePointer<UnsafeMutablePointer<CChar>?>?>,
        _ test: @convention(c) (UnsafePointer<UInt8>?, Int) -> CInt
    ) -> CInt

    private let environment = ProcessInfo.processInfo.environment
    private let chosen = FuzzTarget.all.first { $0.name == environment["CONCLAVE_FUZZ_TARGET"] }

    extension FuzzTests {
        /// Entry point for `Tests/fuzz`. Writes a seed folder for every target. If one target is named, writes only its
        /// seeds and then runs libFuzzer on it.
        @Test func drive() throws {
            let folder = try #require(environment["CONCLAVE_FUZZ_CORPUS"])
            for target in chosen.map({ [$0] }) ?? FuzzTarget.all {
                let corpus = URL(filePath: "\(folder)/\(target.name)")
                try FileManager.default.createDirectory(at: corpus, withIntermediateDirectories: true)
                for (number, seed) in target.seeds.enumerated() {
                    try Data(seed).write(to: corpus.appending(path: "seed-\(number)"))
                }
            }
            guard let chosen else { return }
            let words =
                ["fuzz", "\(folder)/\(chosen.name)"]
                + (environment["CONCLAVE_FUZZ_OPTIONS"] ?? "").split(separator: " ").map(String.init)
            var count = CInt(words.count)
            var arguments = words.map { strdup($0) } + [nil]
            arguments.withUnsafeMutableBufferPointer { arguments in
                var start = arguments.baseAddress
                #expect(
                    runDriver(
                        &count, &start,
                        { bytes, count in testOne(Array(UnsafeBufferPointer(start: bytes, count: count))) }) == 0)
            }
        }
    }

    private func testOne(_ input: [UInt8]) -> CInt {
        _ = chosen?.run(input)
        return 0
    }
#endif
