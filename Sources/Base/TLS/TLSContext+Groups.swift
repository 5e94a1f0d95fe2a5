internal import COpenSSL
internal import Crypto

extension TLSContext {
    private static let postQuantumGroup = "X25519MLKEM768"

    /// Sets the key exchange groups: the post-quantum one first, and then `curves` in their order. Leaves out those
    /// that this OpenSSL lacks, such as X25519 in FIPS mode.
    func setGroups(curves: [String]) throws(TLSError) {
        // OpenSSL 3.0 refuses a whole list for one unknown name.
        let available = curves.filter { shim_ctx_set_groups(pointer, $0) == 1 }.joined(separator: ":")
        // This syntax came with the group, in OpenSSL 3.5. With "/", a server prefers the group even if that takes
        // another round trip. With "*", a client sends both key shares, so that an older server needs none.
        let hasPostQuantum = shim_ctx_set_groups(pointer, "*\(Self.postQuantumGroup)/*\(available)") == 1
        ErrorQueue.clear()
        if !hasPostQuantum { try check(shim_ctx_set_groups(pointer, available)) }
    }
}
