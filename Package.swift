// swift-tools-version: 6.3
import PackageDescription

/// For `./Tests/run --fuzz`: our targets tell libFuzzer which branches an input takes, and no other tests are built.
let isFuzzing = Context.environment["CONCLAVE_FUZZING"] != nil
let forFuzzer: [SwiftSetting] = isFuzzing ? [.define("CONCLAVE_FUZZING"), .unsafeFlags(["-sanitize=fuzzer"])] : []

/// For the quick build of Cluster/builds.sh, which has the release configuration but neither optimizes nor ships.
let isQuick = Context.environment["CONCLAVE_QUICK_BUILD"] != nil

/// Limits a setting to the builds that run the Swift tests: the quick build, and SwiftPM's debug build.
let inTestBuilds: BuildSettingCondition? = isQuick ? nil : .when(configuration: .debug)

/// For the scripts' builds: one call of `swift build` then makes both executables and nothing else.
let isProductsOnly = Context.environment["CONCLAVE_PRODUCTS_ONLY"] != nil

/// For `build_client` in Cluster/builds.sh. Other builds leave `conclave-client` out, since it needs a static archive of every library.
let hasStaticClient = Context.environment["CONCLAVE_STATIC_CLIENT"] != nil

/// No warning is left standing with the compiler that CI uses. A new warning of a later compiler must not stop a user's build.
#if compiler(>=6.4)
let warnings: [SwiftSetting] = []
#else
let warnings: [SwiftSetting] = [.treatAllWarnings(as: .error)]
#endif

/// What every target of ours is built with: Swift 6 strictness.
let strict: [SwiftSetting] = forFuzzer + warnings + [
    .enableUpcomingFeature("ExistentialAny"),
    .enableUpcomingFeature("InternalImportsByDefault"),
    .enableUpcomingFeature("MemberImportVisibility"),
    .enableUpcomingFeature("NonisolatedNonsendingByDefault"),
]

/// Targets that hand out spans over memory they own (`@_lifetime`).
let spans: [SwiftSetting] = [.enableExperimentalFeature("Lifetimes")]

/// Lets tests plant a mistake in the consensus core or the region protocol, which they must then notice. `Tests/Checks/modules.py` checks that no shipped code can.
let plantedFaults: [SwiftSetting] = [.define("CONCLAVE_MUTANTS", inTestBuilds)]

/// Makes the executable of a test build say that it is one.
let quickNotice: [SwiftSetting] = [.define("CONCLAVE_QUICK_BUILD", inTestBuilds)]

/// Targets that no read or write of a secret runs through, but that work on inputs of any size.
let small: [SwiftSetting] = [.unsafeFlags(["-Osize"], .when(configuration: .release))]

/// Targets that mostly parse commands, wait and print, and leave large inputs to the modules below them. Without the optimizer they compile in a fraction of the time.
let unoptimized: [SwiftSetting] = [.unsafeFlags(["-Onone"], .when(configuration: .release))]

/// Targets in which tests and the simulator spend most of their time. Test builds optimize them too, and keep their assertions.
/// Only `-Xfrontend` overrides the `-Onone` of the quick build's command line.
let alwaysOptimized: [SwiftSetting] = isFuzzing ? [] : [.unsafeFlags(["-O", "-Xfrontend", "-O", "-assert-config", "Debug"], inTestBuilds)]

/// Links an executable that needs no shared library, and still loads at a random address, which takes lld.
let staticExecutable: [LinkerSetting] = [
    .unsafeFlags(["-static-executable", "-use-ld=lld", "-Xclang-linker", "-static-pie", "-Xlinker", "-z", "-Xlinker", "pack-relative-relocs"]),
    // Merges identical functions and the tails of strings.
    .unsafeFlags(["-Xlinker", "--icf=all", "-Xlinker", "-O2"]),
    // Debian 13's libcrypto.a needs these.
    .linkedLibrary("z"), .linkedLibrary("zstd"),
    // CStaticStartup replaces these functions.
    .unsafeFlags(["X509_get_default_cert_file", "swift_copyAuxiliaryExecutablePath", "_dispatch_workq_worker_register"].flatMap { ["-Xlinker", "--wrap=\($0)"] }),
]

let nioCore: Target.Dependency = .product(name: "NIOCore", package: "swift-nio")
let nioPosix: Target.Dependency = .product(name: "NIOPosix", package: "swift-nio")
let nioHTTP1: Target.Dependency = .product(name: "NIOHTTP1", package: "swift-nio")
let nioEmbedded: Target.Dependency = .product(name: "NIOEmbedded", package: "swift-nio")
let nioTLS: Target.Dependency = .product(name: "NIOTLS", package: "swift-nio")
let logging: Target.Dependency = .product(name: "Logging", package: "swift-log")
let argumentParser: Target.Dependency = .product(name: "ArgumentParser", package: "swift-argument-parser")

/// SwiftPM warns of a pinned package that no target names. The condition keeps these out of the build, except as far as NIO needs them.
let onlyPinned: [Target.Dependency] = [
    .product(name: "Atomics", package: "swift-atomics", condition: .when(platforms: [.windows])),
    .product(name: "SystemPackage", package: "swift-system", condition: .when(platforms: [.windows])),
]

// A target names what it stands on directly, and gets what those stand on. `Tests/Checks/modules.py` checks the imports against docs/develop/architecture.md.

func module(_ name: String, on dependencies: [Target.Dependency] = [], _ settings: [SwiftSetting] = []) -> Target {
    .target(name: name, dependencies: dependencies, swiftSettings: strict + settings)
}

func program(_ name: String, on dependencies: [Target.Dependency], _ settings: [SwiftSetting] = [], path: String? = nil, linker: [LinkerSetting] = []) -> Target {
    .executableTarget(name: name, dependencies: dependencies, path: path, swiftSettings: strict + settings, linkerSettings: linker)
}

func tests(_ name: String, on dependencies: [Target.Dependency], _ settings: [SwiftSetting] = [], exclude: [String] = []) -> Target {
    .testTarget(name: name, dependencies: dependencies, exclude: exclude, swiftSettings: strict + settings)
}

/// Targets that lie side by side in one folder, but for those that name their own.
func folder(_ path: String, _ targets: [Target]) -> [Target] {
    if isProductsOnly, path == "Sources/Proof" || path.hasPrefix("Tests/") { return [] }
    for target in targets where target.path == nil { target.path = "\(path)/\(target.name)" }
    return targets
}

let package = Package(
    name: "conclave",
    products: [.executable(name: "conclave", targets: ["conclave"]), .executable(name: "conclave-database", targets: ["conclave-database"])],
    // Exact versions, so that every build has the code that a release has.
    dependencies: [
        .package(url: "https://github.com/apple/swift-nio", exact: "2.101.2"),
        .package(url: "https://github.com/apple/swift-log", exact: "1.16.2"),
        .package(url: "https://github.com/apple/swift-argument-parser", exact: "1.8.2"),
        // NIO's own dependencies.
        .package(url: "https://github.com/apple/swift-atomics", exact: "1.3.0"),
        .package(url: "https://github.com/apple/swift-collections", exact: "1.6.0"),
        .package(url: "https://github.com/apple/swift-system", exact: "1.8.1"),
    ],
    targets: [
        // The system, bytes, files and threads. Generic functions of the hot path are `public`: the compiler specialises none that is `package`
        // for another module, and reading records would take twice as long.
        folder("Sources/Base", [
            .target(name: "COpenSSL", linkerSettings: [.linkedLibrary("ssl"), .linkedLibrary("crypto")]),
            .target(name: "CChecksum"),
            .target(name: "CLinux"),
            .target(name: "CSystemTrust"),
            .target(name: "CStaticStartup", dependencies: ["COpenSSL", "CSystemTrust"]),
            .target(name: "CLMDB", linkerSettings: [.linkedLibrary("lmdb")]),
            .target(name: "CPCRE2", linkerSettings: [.linkedLibrary("pcre2-8")]),
            .systemLibrary(name: "CMalloc"),
            .systemLibrary(name: "CPostgreSQL", pkgConfig: "libpq", providers: [.apt(["libpq-dev"])]),
            .systemLibrary(name: "CMariaDB", pkgConfig: "libmariadb", providers: [.apt(["libmariadb-dev"])]),
            // No `pkgConfig`, whose search path could hide the archives that Cluster/builds.sh prefers. Every C module names its package in an `#error`, too.
            .systemLibrary(name: "CYAML", providers: [.apt(["libyaml-dev"])]),
            .systemLibrary(name: "CZlib", providers: [.apt(["zlib1g-dev"])]),
            .systemLibrary(name: "CZstd", providers: [.apt(["libzstd-dev"])]),
            module("Threads", on: ["CLinux"]),
            module("Files"),
            module("ByteCodec", spans + alwaysOptimized),
            module("Telemetry"),
            module("LMDB", on: ["CLMDB", "Threads"], spans),
            module("Encodings", on: ["ByteCodec"], spans + alwaysOptimized),
            module("Crypto", on: ["COpenSSL", "Encodings"], spans + alwaysOptimized),
            module("ValueScanning", on: ["Crypto"]),
            module("BufferPool", on: ["Threads", nioCore], alwaysOptimized),
            module("TLS", on: ["BufferPool", "Crypto", nioTLS], spans),
            module("JSON", on: ["BufferPool", "Crypto", nioCore], alwaysOptimized),
            module("HTTPServer", on: ["TLS", "Telemetry", logging]),
            module("LoopbackServer", on: [nioHTTP1, nioPosix], small),
            module("CommandLine", on: ["CYAML", "Crypto", "Files", "Telemetry", argumentParser, logging, nioCore], small + quickNotice),
            module("Processes", on: ["CLinux", "CommandLine", "JSON"], small),
        ]),

        // How nodes agree.
        folder("Sources/Engine", [
            module("Raft", plantedFaults + alwaysOptimized),
            module("WriteAheadLog", on: ["ByteCodec", "CChecksum", "Raft", "Telemetry", "Threads"], plantedFaults + alwaysOptimized),
            module("Requests", on: ["Raft"], plantedFaults + alwaysOptimized),
        ]),

        // Keys, and the audit trail's records and files.
        folder("Sources/Storage", [
            module("Keyring", on: ["Crypto", "Files", "Threads"]),
            module("AuditRecords", on: ["Crypto"]),
            module("AuditTrail", on: ["AuditRecords", "CZlib", "CZstd", "Files", "Threads", logging, nioCore]),
        ]),

        // Who calls, and who may do what.
        folder("Sources/Rights", [
            module("Access", on: ["JSON", "Threads"]),
            module("Policies", on: ["JSON"]),
            module("Identities", on: ["Policies"]),
        ]),

        // Outgoing calls: to a cluster, to AWS, and to other servers.
        folder("Sources/Clients", [
            module("HTTPClient", on: ["CommandLine", "Keyring", "TLS", nioHTTP1, nioPosix], small),
            module("AgentConfig", on: ["CommandLine"], small),
            module("AWSClient", on: ["Access", "AgentConfig", "CSystemTrust", "HTTPClient", "Processes"], small),
            module("Webhooks", on: ["HTTPClient", "Processes"], small),
            module("S3", on: ["AWSClient"], small),
            module("AccessRequestClient", on: ["AWSClient"], small),
            module("SecretReader", on: ["RotationClient"], small),
            module("RotationClient", on: ["AWSClient", "ValueScanning"], small),
        ]),

        // Replicated state, the request path and the operator's commands. The kernel names no capability.
        folder("Sources/Kernel", [
            module("RecoveryRules", small),
            module("State", on: ["AuditRecords", "Keyring", "LMDB", "RecoveryRules", "Requests", "Telemetry", logging]),
            module("PeerLinks", on: ["Raft", "TLS", "Telemetry", logging]),
            module("ClusterIdentity", on: ["Access", "PeerLinks", "State"], small),
            module("Node", on: ["AuditTrail", "ClusterIdentity", "WriteAheadLog"], plantedFaults),
            module("API", on: ["Access", "AuditTrail", "HTTPServer", "Identities", "State", "Telemetry"]),
            module("Operator", on: ["API", "AWSClient", "Node"], unoptimized),
        ]),

        // Each with its own state, API, background tasks, commands and metrics. `Sources/Programs/conclave/Capabilities.swift` lists them.
        folder("Sources/Capabilities", [
            module("Providers", on: ["Operator"], small),
            module("IAM", on: ["Providers"], small),
            module("KMS", on: ["Operator"]),
            module("Seals", on: ["KMS"], unoptimized),
            module("Secrets", on: ["KMS"]),
            module("Rotation", on: ["IAM", "RotationClient", "Secrets"], small),
            module("Replicas", on: ["ParameterStore", "Rotation"], small + plantedFaults),
            module("RegionLinks", on: ["Replicas"], small),
            module("Standby", on: ["RegionLinks"], small),
            module("Recovery", on: ["Backups", "Standby"], unoptimized),
            module("Regions", on: ["AccessRequests", "Audit", "Recovery"], unoptimized),
            module("SecretsManager", on: ["Replicas"]),
            module("ParameterStore", on: ["CPCRE2", "Secrets"]),
            module("Watch", on: ["KMS"], small),
            module("Holds", on: ["ParameterStore"], small),
            module("Audit", on: ["ParameterStore", "S3"], small),
            module("Backups", on: ["ParameterStore", "Replicas", "S3", "Seals"], small),
            module("SignIn", on: ["Providers"], small),
            module("Notifications", on: ["AccessRequests", "Webhooks"], unoptimized),
            module("AccessRequests", on: ["SignIn"], small),
            module("Exposure", on: ["AccessRequestClient", "AccessRequests", "Audit", "Replicas", "SecretReader", "ValueScanning"], small),
            module("Explain", on: ["Exposure", "SecretsManager"], small),
            module("AccessGrants", on: ["Explain"], small),
            module("Apply", on: ["AccessGrants", "Backups", "Notifications", "Regions"], unoptimized),
            .target(name: "ConsoleFiles", exclude: ["pages"]),
            module("Console", on: ["ConsoleFiles", "Operator"]),
            module("Kubernetes", on: ["Providers"], unoptimized),
        ]),

        folder("Sources/Programs", [
            module("Agent", on: ["LoopbackServer", "SecretReader"], small),
            module("Runner", on: ["AWSClient", "CSystemTrust", "LoopbackServer", "RotationClient", "Webhooks"], unoptimized),
            module("Import", on: ["SecretReader"], small),
            module("Login", on: ["AWSClient", "LoopbackServer"], small),
            module("Launcher", on: ["SecretReader"]),
            module("Everyday", on: ["Agent", "Import", "RotationClient"], small),
            module("Dev", on: ["Operator", "Runner"], unoptimized),
            module("EntryPoint", on: ["Everyday", "Launcher"], small),
            program(
                "conclave", on: ["Agent", "Apply", "Backups", "CMalloc", "Console", "Dev", "EntryPoint", "Explain", "Exposure", "Holds", "Import", "Kubernetes", "Login", "Notifications", "Regions", "Watch"], unoptimized),
            program("conclave-client", on: ["AccessRequestClient", "Agent", "CStaticStartup", "EntryPoint", "Import", "Login"], unoptimized, linker: staticExecutable),
            // A program of its own, so that no node links a database's library.
            program("conclave-database", on: ["CLinux", "CMariaDB", "COpenSSL", "CPostgreSQL", "Encodings"] + onlyPinned, unoptimized),
        ]),

        // What breaks, and what notices; none of it ships.
        folder("Sources/Proof", [
            module("SeededRandom"),
            module("MemoryLog", on: ["State"]),
            module("IdentityProvider", on: ["Access"]),
            module("SimulatedDisk", on: ["WriteAheadLog"], alwaysOptimized),
            module("Linearizability", alwaysOptimized),
            module("Exploration", on: ["Raft"], plantedFaults + alwaysOptimized),
            module("Simulation", on: ["Linearizability", "Requests", "SeededRandom", "SimulatedDisk"], plantedFaults + alwaysOptimized),
            program("conclave-sim", on: ["Simulation", argumentParser], plantedFaults),
            program("conclave-check", on: ["Linearizability", argumentParser]),
            program("conclave-bench", on: ["Replicas"], path: "Benchmarks/Consensus"),
        ]),

        // Fixtures that several test targets share. They are test targets themselves, because only those may use `@testable import`.
        folder("Tests/Support", [
            .target(name: "CTestConcurrency"),
            tests("SocketSupport", on: []),
            tests("HTTPSupport", on: ["API", nioEmbedded]),
            tests("StateSupport", on: ["MemoryLog", "SeededRandom"]),
            tests("APISupport", on: ["HTTPSupport", "MemoryLog"]),
            tests("SecretsSupport", on: ["Secrets", "StateSupport"]),
            tests("SecretsManagerSupport", on: ["APISupport", "SecretsManager"]),
        ]),

        folder("Tests/Base", [
            tests("ThreadsTests", on: ["CTestConcurrency", "Threads"]),
            tests("FilesTests", on: ["Files"]),
            tests("TelemetryTests", on: ["Telemetry"]),
            tests("LMDBTests", on: ["LMDB", "SeededRandom"], spans),
            tests("EncodingsTests", on: ["Encodings"]),
            tests("CryptoTests", on: ["TLS"], spans),
            tests("TLSTests", on: ["SeededRandom", "TLS", nioEmbedded], spans),
            tests("CommandLineTests", on: ["CommandLine"]),
            tests("JSONTests", on: ["HTTPSupport", "SeededRandom"]),
            tests("HTTPServerTests", on: ["HTTPSupport", "SeededRandom"]),
        ]),

        folder("Tests/Engine", [
            tests("RaftTests", on: ["Raft", "SeededRandom"], plantedFaults, exclude: ["Scenarios/Transcripts", "Scenarios/Coverage.md"]),
            tests("WriteAheadLogTests", on: ["SeededRandom", "SimulatedDisk"], plantedFaults),
            tests("RequestsTests", on: ["Requests", "SeededRandom"], plantedFaults),
        ]),

        folder("Tests/Storage", [
            tests("KeyringTests", on: ["Keyring"]),
        ]),

        folder("Tests/Rights", [
            tests("AccessTests", on: ["IdentityProvider"]),
            tests("PoliciesTests", on: ["Policies", "SeededRandom"]),
            tests("IdentitiesTests", on: ["Identities", "SeededRandom"]),
        ]),

        folder("Tests/Clients", [
            tests("HTTPClientTests", on: ["HTTPClient", nioEmbedded]),
            tests("AWSClientTests", on: ["AWSClient"]),
            tests("WebhooksTests", on: ["Webhooks"]),
            tests("S3Tests", on: ["S3"]),
            tests("SecretReaderTests", on: ["SecretReader"]),
            tests("RotationClientTests", on: ["RotationClient", "SeededRandom"]),
        ]),

        folder("Tests/Kernel", [
            tests("RecoveryRulesTests", on: ["RecoveryRules"]),
            tests("StateTests", on: ["Backups", "Kubernetes", "SecretsSupport"]),
            tests("PeerLinksTests", on: ["PeerLinks", "SeededRandom", "SocketSupport"]),
            tests("ClusterIdentityTests", on: ["Kubernetes", "ClusterIdentity", "IdentityProvider", "SocketSupport"]),
            tests("NodeTests", on: ["Audit"], plantedFaults),
            tests("APITests", on: ["SecretsManagerSupport"]),
        ]),

        folder("Tests/Capabilities", [
            tests("ProvidersTests", on: ["Providers", "StateSupport"]),
            tests("IAMTests", on: ["IdentityProvider", "SecretsManagerSupport"]),
            tests("KMSTests", on: ["SecretsManagerSupport"]),
            tests("SealsTests", on: ["Backups", "StateSupport"]),
            tests("SecretsTests", on: ["SecretsManagerSupport", "SecretsSupport"]),
            tests("RotationTests", on: ["SecretsManagerSupport", "SecretsSupport"]),
            tests("ReplicasTests", on: ["Regions", "SecretsManagerSupport", "SecretsSupport"], plantedFaults),
            tests("SecretsManagerTests", on: ["SecretsManagerSupport", "SeededRandom"]),
            tests("ParameterStoreTests", on: ["ParameterStore", "StateSupport"]),
            tests("AuditTests", on: ["Audit", "SecretsSupport"]),
            tests("BackupsTests", on: ["Backups", "StateSupport"]),
            tests("SignInTests", on: ["SignIn", "StateSupport"]),
            tests("NotificationsTests", on: ["Notifications", "StateSupport"]),
            tests("AccessRequestsTests", on: ["AccessRequests", "StateSupport"]),
            tests("ExplainTests", on: ["Explain", "SecretsManagerSupport"]),
            tests("AccessGrantsTests", on: ["AccessGrants", "SecretsManagerSupport"]),
            tests("ApplyTests", on: ["Apply", "SeededRandom"]),
            tests("ExposureTests", on: ["Exposure", "SecretsSupport"]),
            tests("KubernetesTests", on: ["Kubernetes", "StateSupport"]),
        ]),

        folder("Tests/Programs", [
            tests("AgentTests", on: ["Agent"]),
            tests("RunnerTests", on: ["Runner"]),
            tests("ImportTests", on: ["Import"]),
            tests("EverydayTests", on: ["Everyday", "SeededRandom"]),
            tests("LoginTests", on: ["Login"]),
            tests("LauncherTests", on: ["Launcher", "SeededRandom"]),
            tests("ConclaveTests", on: ["SecretsSupport", "conclave"], exclude: ["admin-requests.tsv"]),
        ]),

        folder("Tests/Proof", [
            tests("SimulatedDiskTests", on: ["SeededRandom", "SimulatedDisk"]),
            tests("LinearizabilityTests", on: ["Linearizability", "SeededRandom"]),
            tests("ExplorationTests", on: ["Exploration", "SeededRandom"], plantedFaults),
            tests("SimulationTests", on: ["Simulation"], plantedFaults),
            tests("ConclaveCheckTests", on: ["conclave-check"]),
            tests("FuzzTests", on: ["IdentityProvider", "conclave"]),
        ]),
    ].flatMap { $0 }.filter { !isFuzzing || !$0.isTest || $0.name == "FuzzTests" }
        .filter { hasStaticClient || !["CStaticStartup", "conclave-client"].contains($0.name) },
    swiftLanguageModes: [.v6]
)

// SwiftPM compiles a target again only if a module that the target names has changed. It would keep object files with the old layout of a
// lower module's type, which crash. So each target is made to name all that lies below it.
let named = Dictionary(uniqueKeysWithValues: package.targets.map { ($0.name, $0.dependencies) })
for target in package.targets {
    var (waiting, seen) = (target.dependencies, Set(target.dependencies.map { "\($0)" }))
    while let next = waiting.popLast() {
        guard case .byNameItem(let name, _) = next else { continue }
        let lower = named[name, default: []].filter { seen.insert("\($0)").inserted }
        target.dependencies += lower
        waiting += lower
    }
}
