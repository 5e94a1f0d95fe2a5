internal import Crypto

/// Shamir's secret sharing, byte by byte, in the field of AES: GF(2^8) modulo x^8 + x^4 + x^3 + x + 1.
///
/// No table lookup or branch depends on a secret, since logarithm tables leak shares through cache timing
/// (CVE-2023-25000).
enum Shamir {
    /// The polynomial's value at `x`. The first coefficient is the secret.
    static func evaluate(_ coefficients: [SecretBytes], at x: UInt8) -> SecretBytes {
        sum(coefficients, weights: sequence(first: 1) { multiply($0, x) })
    }

    /// Computes the value at 0 of the polynomial through these points, by Lagrange interpolation. The `x` values must
    /// be distinct.
    static func combine(_ points: [(x: UInt8, y: SecretBytes)]) -> SecretBytes {
        let xValues = points.map(\.x)
        let weights = xValues.map { x in
            xValues.filter { $0 != x }.reduce(UInt8(1)) { weight, other in
                multiply(weight, multiply(other, inverse(other ^ x)))
            }
        }
        return sum(points.map(\.y), weights: weights)
    }

    private static func sum(_ terms: [SecretBytes], weights: some Sequence<UInt8>) -> SecretBytes {
        SecretBytes(count: terms.first?.count ?? 0) { sum in
            for (term, weight) in zip(terms, weights) {
                term.withUnsafeBytes { for index in sum.indices { sum[index] ^= multiply($0[index], weight) } }
            }
        }
    }

    static func multiply(_ left: UInt8, _ right: UInt8) -> UInt8 {
        var product = UInt8(0)
        var doubled = left
        for bit in UInt8(0)..<8 {
            let isSet: UInt8 = 0 &- (right >> bit & 1)
            let overflows: UInt8 = 0 &- (doubled >> 7)
            product ^= doubled & isSet
            doubled = (doubled << 1) ^ (0x1B & overflows)
        }
        return product
    }

    /// Computes the multiplicative inverse as the 254th power (254 = 2 + 4 + ... + 128).
    static func inverse(_ value: UInt8) -> UInt8 {
        var result = UInt8(1)
        var square = value
        for _ in 1..<8 {
            square = multiply(square, square)
            result = multiply(result, square)
        }
        return result
    }
}
