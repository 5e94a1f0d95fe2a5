internal import CommandLine
internal import Encodings

extension SettingParser {
    /// Parses the address or network of a load balancer. Refuses likely mistakes that would trust more machines, since
    /// each of them can claim any client address.
    static func proxyNetwork(_ text: String) throws(InvalidValue) -> IPNetwork {
        let host = String(text.prefix { $0 != "/" })
        guard let network = IPNetwork(text) else {
            throw InvalidValue("is not an IP address or a network, like 10.0.0.5, 10.0.0.0/28 or fd00::5")
        }
        guard network.prefixLength > 0, !isWildcardAddress(host) else {
            throw InvalidValue("would let any client choose its own address; list only your load balancers")
        }
        guard network.start == IPAddress(host) else {
            throw InvalidValue(
                "is not the start of a network; write \(host) for one machine, or the network's first address")
        }
        return network
    }
}
