import ByteCodec
import NIOCore
import Testing

@testable import RegionLinks
@testable import Crypto

@testable import Replicas

@testable import State

@Suite("CA updates between regions")
struct AuthorityUpdateTests {
    @Test("only the newest known CA can name a successor or drop its predecessor")
    func acceptedUpdates() throws {
        let made = try ["old", "new", "other"].map {
            try CertificateAuthority.make(commonName: $0, validityDays: 1, now: 1_000)
        }
        let old = made[0]
        let new = made[1]
        let other = made[2]
        func accepts(
            _ announced: [CertificateAuthority], from issuer: CertificateAuthority,
            knowing known: [CertificateAuthority]
        ) throws -> Bool {
            let template = CertificateTemplate(
                commonName: "node", names: [.dns("node")], purposes: [.clientAuthentication], validitySeconds: 600)
            let region = Region(
                name: "r", clusterID: "c", caPEM: known.map(\.certificatePEM).joined(), endpoints: [])
            let presented = try Certificate(pem: try issuer.issue(template, now: 1_000).certificatePEM)
            return region.acceptsCABundle(announced.map(\.certificatePEM).joined(), from: presented)
        }
        #expect(try accepts([old, new], from: old, knowing: [old]))
        #expect(try accepts([new], from: new, knowing: [old, new]))
        for announced in [[], [new], [new, old], [old, new, other]] {
            #expect(try !accepts(announced, from: old, knowing: [old]))
        }
        for announced in [[old], [old, other], [new], [new, other]] {
            #expect(try !accepts(announced, from: old, knowing: [old, new]))
        }
        #expect(try !accepts([old, new], from: new, knowing: [new]), "a node that is behind")
    }

    @Test("the update is encoded after the level")
    func bytes() throws {
        let update = CAUpdate(senderCAPEM: "A", trustedBundleDigest: Digest(ofBundle: "B"))
        let members = RegionMembership()
        let request = GreetingRequest(members: members, level: .v0_13, caUpdate: update, introduction: .sample)
        let fields: [UInt8] = [0, 12, 1, 1, 1, 0x41] + update.trustedBundleDigest.bytes + [1]
        #expect(Array(request.body.readableBytesView).starts(with: members.encoded + fields))
        #expect(try GreetingRequest.decode(request.body) == request)
        let paused = CAUpdate(senderCAPEM: nil, trustedBundleDigest: update.trustedBundleDigest)
        let greeting = GreetingResponse(
            dialsCaller: true, endpoints: [], members: members, level: .v0_13, caUpdate: paused, introduction: .sample)
        #expect(try GreetingResponse.decode(greeting.body) == greeting)
    }
}
