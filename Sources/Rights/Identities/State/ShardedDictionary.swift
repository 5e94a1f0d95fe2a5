/// A sharded dictionary, so that mutating a copy duplicates only one shard.
struct ShardedDictionary<Key: Hashable & Sendable, Value: Sendable>: Sendable {
    private var shards = [[Key: Value]](repeating: [:], count: 128)

    subscript(key: Key) -> Value? {
        get { shards[shardIndex(of: key)][key] }
        set {
            let shard = shardIndex(of: key)
            shards[shard][key] = newValue
        }
    }

    private func shardIndex(of key: Key) -> Int { Int(UInt(bitPattern: key.hashValue) % UInt(shards.count)) }
}
