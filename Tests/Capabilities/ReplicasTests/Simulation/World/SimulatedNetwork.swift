import ClusterIdentity
import Crypto
import Encodings
import NIOCore
import Replicas

@testable import RegionLinks

/// Carries frames between the product's replicators and its inbound connections, and loses, delays and repeats them.
///
/// TLS keeps the order within a connection. So a request is overtaken only after its connection has broken, and a lost
/// frame breaks its connection.
///
/// Unchecked, because only the scheduler's thread touches it.
final class SimulatedNetwork: @unchecked Sendable {
    enum Fault: String, CaseIterable {
        case lostRequest, lostResponse
        /// The request arrives after its sender has given up.
        case lateRequest
        case slowResponse
        /// The request is handled, the connection breaks, and the request is handled again later.
        case repeatedRequest
    }

    static let delayMillisecondsMax: Int64 = 2_000

    let scheduler: Scheduler
    /// Every cluster of the run, including the stopped ones.
    var clusters: [SimulatedCluster] = []
    var enabledFaults: [Fault] = []
    /// The pairs of regions that cannot reach each other.
    var cuts: Set<Set<String>> = []
    /// The cluster that delivers in each session.
    private(set) var senders: [UInt64: SimulatedCluster] = [:]
    /// By cluster name: the regions to which it has sent a comparison.
    private(set) var comparedRegions: [String: Set<String>] = [:]
    /// The faults and the kinds of frames that have occurred.
    private(set) var coverage: Set<String> = []
    /// By sending and receiving region: when a request last arrived from a cluster that had stopped meanwhile.
    private(set) var lastRequestsOfStopped: [[String]: Int64] = [:]
    private var lastDisturbances: [Set<String>: Int64] = [:]

    init(scheduler: Scheduler) { self.scheduler = scheduler }

    /// The running clusters, without practice copies.
    var production: [SimulatedCluster] { clusters.filter { $0.isRunning && !$0.isPracticeCopy } }

    subscript(region: String) -> SimulatedCluster? { production.first { $0.region == region } }

    func canReach(_ one: SimulatedCluster, _ other: SimulatedCluster) -> Bool {
        one.isRunning && other.isRunning && !cuts.contains([one.region, other.region])
    }

    func recordDisturbance(between region: String, and other: String) {
        lastDisturbances[[region, other]] = scheduler.milliseconds
    }

    /// Whether no fault has kept one from hearing the other, for as long as a region looks for an original.
    func wasReliable(between one: SimulatedCluster, and other: SimulatedCluster) -> Bool {
        lastDisturbances[[one.region, other.region]].map { scheduler.milliseconds - $0 > 8_000 } ?? true
    }

    func connect(_ caller: SimulatedCluster, to address: NodeAddress, of region: RegionRecord) throws(RegionLinkFailure)
        -> any RegionConnection
    {
        guard let listener = self[region.region.name], canReach(caller, listener) else { throw .unreachable }
        guard region.isCurrentNode(listener.certificate) else { throw .wrongCluster }
        return Connection(from: caller, to: listener, at: address, on: self)
    }

    private func record(
        _ frame: RegionFrame, from sender: SimulatedCluster, to receiver: SimulatedCluster, _ fault: Fault?
    ) {
        var words = ["\(frame.kind)"]
        if frame.kind == .deliver || frame.kind == .fetched, let delivery = try? Delivery(decoding: frame.body) {
            senders[delivery.session] = sender
            if delivery.kind == .comparison { comparedRegions[sender.name, default: []].insert(receiver.region) }
            words.append("\(delivery.kind)")
        }
        if let fault {
            words.append(fault.rawValue)
            recordDisturbance(between: sender.region, and: receiver.region)
        }
        coverage.formUnion(words)
        scheduler.log("\(sender.name) > \(receiver.name) \(words.joined(separator: " "))")
    }

    /// Unchecked, because only the scheduler's thread touches it.
    private final class Connection: RegionConnection, @unchecked Sendable {
        let address: NodeAddress
        private let caller: SimulatedCluster
        private let listener: SimulatedCluster
        private let inbound: InboundRegionConnection
        private let network: SimulatedNetwork
        private var isClosed = false

        init(
            from caller: SimulatedCluster, to listener: SimulatedCluster, at address: NodeAddress,
            on network: SimulatedNetwork
        ) {
            self.caller = caller
            self.listener = listener
            self.address = address
            self.network = network
            inbound = InboundRegionConnection(caller.certificate, of: listener.context)
        }

        var certificate: Certificate { listener.certificate }
        var isOpen: Bool { !isClosed && network.canReach(caller, listener) }
        private var scheduler: Scheduler { network.scheduler }

        func send(_ request: RegionFrame, within timeout: TimeAmount) async throws(RegionLinkFailure) -> RegionFrame {
            guard isOpen, !Task.isCancelled else { throw .closed }
            let faults = network.enabledFaults
            // The last deliveries before a handover are few, and the most likely to show a mistake.
            let isFenced = caller.view.fenceTarget == listener.region && request.kind == .deliver
            let kind = isFenced ? try? Delivery(decoding: request.body).kind : nil
            let fault = !faults.isEmpty && scheduler.chance(kind == .secrets ? 60 : 4) ? scheduler.pick(faults) : nil
            network.record(request, from: caller, to: listener, fault)
            let response = Promise<RegionFrame?>()
            let exchange = scheduler.spawn { await self.transmit(request, with: fault, to: response) }
            let frame = await response.value {
                self.scheduler.after(0) {
                    response.fulfill(nil)
                    exchange.cancel()
                }
            }
            guard let frame, isOpen else {
                isClosed = true
                throw .closed
            }
            network.record(frame, from: listener, to: caller, nil)
            return frame
        }

        private func transmit(_ request: RegionFrame, with fault: Fault?, to response: Promise<RegionFrame?>) async {
            await delay(upTo: 15)
            let frame = fault == .lostRequest || fault == .lateRequest ? nil : await handle(request)
            await delay(upTo: fault == .slowResponse ? SimulatedNetwork.delayMillisecondsMax : 15)
            response.fulfill(fault == nil || fault == .slowResponse ? frame : nil)
            // A fetch is not idempotent: it confirms whichever batch its connection has sent last.
            guard fault == .lateRequest || fault == .repeatedRequest && request.kind != .fetch else { return }
            await delay(upTo: SimulatedNetwork.delayMillisecondsMax)
            _ = await handle(request)
        }

        private func handle(_ request: RegionFrame) async -> RegionFrame? {
            guard listener.isRunning else { return nil }
            if !caller.isRunning {
                network.lastRequestsOfStopped[[caller.region, listener.region]] = scheduler.milliseconds
            }
            // Copies the body, since the listener wipes it.
            let body = request.body.withUnsafeReadableBytes { ByteBuffer(bytes: $0) }
            return await inbound.answer(RegionFrame(kind: request.kind, body: body))
        }

        /// A frame still arrives if its sender is cancelled.
        private func delay(upTo milliseconds: Int64) async {
            try? await scheduler.sleep(milliseconds: scheduler.draw(1...milliseconds))
        }
    }
}
