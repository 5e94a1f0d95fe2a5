internal import CommandLine
internal import Crypto
internal import Encodings
internal import Glibc
internal import HTTPClient
internal import NIOCore
internal import NIOPosix
internal import Operator
internal import Processes
internal import S3
internal import SecretReader
internal import TLS
internal import Telemetry

/// Checks a machine before setup changes it. Each check throws for what cannot work, and warns of what might not.
enum MachineChecks {
    /// Room for the audit trails of three nodes, and for the state.
    private static let advisedFreeGiB = 4
    private static let bucketTimeout = Swift.Duration.seconds(10)

    static func checkClock() {
        let answer = try? SystemdService.run(["timedatectl", "show", "--property=NTPSynchronized", "--value"])
        if answer?.unwipedString.trimmed != "yes" {
            FileHandles.warn("timedatectl does not report a synchronized clock; run a time service, such as chrony")
        }
    }

    /// Asks the parent of a directory that does not exist yet.
    static func freeByteCount(in path: String) throws -> Int {
        var status = statvfs()
        guard
            statvfs(path, &status) == 0
                || statvfs(String(path[...(path.lastIndex(of: "/") ?? path.startIndex)]), &status) == 0
        else { throw CommandFailure(attempt: "inspect '\(path)'") }
        return Int(clamping: status.f_bavail * status.f_frsize)
    }

    static func checkDisk(_ settings: ServeSettings) throws {
        let path = settings.dataDirectory
        let free = try freeByteCount(in: path)
        guard free > settings.reserveFreeByteCount else {
            throw CommandFailure(
                "'\(path)' has only \(free >> 20) MiB free, so the cluster would refuse writes; make room")
        }
        if free >> 30 < advisedFreeGiB {
            FileHandles.warn("'\(path)' has only \(free >> 20) MiB free; plan for \(advisedFreeGiB) GiB")
        }
    }

    /// Binds all listeners together, which also finds two that have the same port.
    static func checkPorts(_ settings: ServeSettings) async throws {
        var listeners = [
            ("listen", settings.host, settings.port), ("peer-listen", settings.peerHost, settings.peerPort),
        ]
        if let ops = settings.opsAddress { listeners.append(("ops-listen", ops.host, ops.port)) }
        var channels: [any Channel] = []
        defer { for channel in channels { channel.close(promise: nil) } }
        for (name, host, port) in listeners {
            do { channels.append(try await listen(host, port)) } catch {
                let reason = (error as? IOError).map { String(cString: strerror($0.errnoCode)) } ?? "unknown name"
                throw CommandFailure(
                    "cannot listen on port \(port) of \(host) (\(reason)); free it, or give another --\(name)")
            }
            if (1..<1_024).contains(port), port < firstUnprivilegedPort {
                throw CommandFailure("the service may not bind port \(port); give --\(name) a higher one")
            }
        }
    }

    static func checkOwnName(_ host: String) async throws {
        guard resolves(host) else {
            throw CommandFailure("the name '\(host)' does not resolve; add it to DNS, or give --host an address")
        }
        guard let channel = try? await listen(host, 0) else {
            return FileHandles.warn("'\(host)' is not an address of this machine, which is right only behind NAT")
        }
        try await channel.close()
    }

    static func checkAnyIsReachable(_ peers: [NodeAddress]) async throws {
        for peer in peers {
            let client = ClientBootstrap(group: MultiThreadedEventLoopGroup.singleton).connectTimeout(.seconds(5))
            if let channel = try? await client.connect(host: peer.host, port: Int(peer.port)).get() {
                return channel.close(promise: nil)
            }
        }
        throw CommandFailure(
            "no node answers at \(peers.map(\.description).joined(separator: ", ")); check DNS, and open TCP port "
                + "\(peers.first?.port ?? 0) in the firewall of each node")
    }

    /// Lists the backup's bucket, if there is one.
    ///
    /// - Parameter isRequired: False only warns, so that a store's outage does not block the replacement of a node.
    static func checkBucket(_ settings: [String: String], isRequired: Bool) async throws {
        var settings = settings
        // The client refuses a credentials file of another user or group, such as the service's, so it gets a copy.
        let credentials = try settings["s3-credentials-file"].map {
            try OwnedDescriptor.inMemory([ValueInput.read(file: $0)])
        }
        defer { withExtendedLifetime(credentials) {} }
        if let descriptor = credentials?.rawValue, fchmod(descriptor, 0o600) == 0 {
            settings["s3-credentials-file"] = "/proc/self/fd/\(descriptor)"
        }
        let source = SettingsSource(flags: settings)
        guard let address = try source.read("snapshot-url", S3Address.parse) else { return }
        let folder = S3Folder(address, try S3Settings(source))
        do {
            try await withDeadline(.now + bucketTimeout, orThrow: ClientFailure("the store does not answer in time")) {
                try await folder.checkConnection()
            }
        } catch {
            let problem = "cannot list '\(address)' (\(error)); check the bucket, its credentials and the --s3 flags"
            if isRequired { throw CommandFailure(problem) }
            FileHandles.warn(problem)
        }
    }

    /// Checks that clients who trust `ca`, or else the system's CAs, accept the operator's own certificate.
    static func checkCertificate(_ files: (certificate: String, key: String), ca: String?, names: [String]) throws {
        let pem = try TextFile.readPEM(files.certificate)
        let key = try TextFile.decode(ValueInput.read(file: files.key), named: "'\(files.key)'", repairing: true)
        do { try Credential(certificatePEM: pem, privateKeyPEM: key).checkHandshake() } catch {
            throw CommandFailure("'\(files.certificate)' and '\(files.key)' cannot be used for TLS: \(error.reason)")
        }
        let chain = try Certificate.bundle(pem: pem)
        let trusted = (try? Certificate.bundle(pem: ca ?? TextFile.readPEM(PackageFiles.systemCAs))) ?? []
        do {
            try chain.first?.verify(
                against: trusted, intermediates: chain, for: .serverAuthentication, now: WallClock.seconds)
        } catch {
            let problem = "strict clients reject '\(files.certificate)' (\(error))"
            // Many clients are more lenient than this check, so the operator's explicit choice stands.
            guard ca != nil else { throw CommandFailure("\(problem); name its CA with --ca-bundle") }
            FileHandles.warn(problem)
        }
        for name in names where chain.first?.covers(host: name) == false {
            FileHandles.warn("'\(files.certificate)' lacks the name '\(name)', so clients cannot call the node by it")
        }
    }

    /// Refuses to create keys that nobody would see. A closed standard output has been reopened as /dev/null.
    static func checkOutputIsKept() throws {
        if DataDirectory.isSameFile("/proc/self/fd/1", "/dev/null") {
            throw CommandFailure(
                "the output is closed or discarded, so the root key and shares would be lost; send it to a terminal or a file"
            )
        }
    }

    static func isSameFileSystem(_ one: String, _ other: String) -> Bool {
        var (first, second) = (stat(), stat())
        return stat(one, &first) == 0 && stat(other, &second) == 0 && first.st_dev == second.st_dev
    }

    static func resolves(_ host: String, family: CInt = AF_UNSPEC) -> Bool {
        var hints = addrinfo()
        hints.ai_family = family
        var addresses: UnsafeMutablePointer<addrinfo>?
        guard getaddrinfo(host, nil, &hints, &addresses) == 0 else { return false }
        freeaddrinfo(addresses)
        return true
    }

    private static var firstUnprivilegedPort: Int {
        let capabilities = try? SystemdService.run(["systemctl", "show", "--property=AmbientCapabilities", "conclave"])
        if capabilities?.unwipedString.contains("cap_net_bind_service") == true { return 1 }
        let text = try? TextFile.read("/proc/sys/net/ipv4/ip_unprivileged_port_start")
        return text.flatMap { Int($0.trimmed) } ?? 1_024
    }

    private static func listen(_ host: String, _ port: Int) async throws -> any Channel {
        try await ServerBootstrap(group: MultiThreadedEventLoopGroup.singleton)
            .serverChannelOption(.socketOption(.so_reuseaddr), value: 1).bind(host: host, port: port).get()
    }
}
