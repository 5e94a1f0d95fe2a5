import Crypto
import LMDB
import SeededRandom

@testable import State
@testable import StateSupport

/// Random values for the generators.
extension LogGenerator {
    func chance(_ percent: Int) -> Bool { random.chance(percent) }

    func number<Number: FixedWidthInteger>(_ range: ClosedRange<Number>) -> Number {
        .random(in: range, using: &random)
    }

    func pick<Value>(_ values: [Value]) -> Value { values[number(0...values.count - 1)] }

    func pickIfAny<Value>(_ values: [Value]) -> Value? { values.randomElement(using: &random) }

    /// Returns the value in half of all calls.
    func maybe<Value>(_ value: Value) -> Value? { chance(50) ? value : nil }

    /// Returns one of so few names that they collide often.
    func commonName() -> String { pick(["a", "b", "c"]) }

    func uniqueName() -> String { commonName() + String(random.next(), radix: 36) }

    func bytes(_ count: Int = 8) -> [UInt8] { (0..<count).map { _ in number(0...255) } }

    func tags() -> [Tag] { ["a", "b", "c"].suffix(number(1...3)).map { Tag(key: TagKey($0), value: uniqueName()) } }

    func plaintext() -> SecretBytes { bytes(number(1...40)).withUnsafeBytes { SecretBytes(copying: $0) } }

    func rowKeys(of table: StateTable) throws -> [[UInt8]] {
        var keys: [[UInt8]] = []
        try store.environment.read { txn in
            try table.raw.forEach(in: txn) { key, _ in
                keys.append(key.withUnsafeBytes { [UInt8]($0) })
                return .continue
            }
        }
        return keys
    }
}
