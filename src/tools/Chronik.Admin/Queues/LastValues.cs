using Chronik.Client;

namespace Chronik.Admin;

/// <summary>Finds the last values of keys in a topic without an index. Reads it once, and then only its new records.</summary>
/// <param name="onPage">Runs between the pages of a long read.</param>
internal sealed class LastValues(KafkaCluster cluster, string topic, Func<Task> onPage)
{
    private const int KeysMax = 250_000; // A topic with more keys is read again at each call of FindAsync.

    private readonly Dictionary<long, LastValue> _last = [];
    private readonly Dictionary<int, long> _readUpTo = [];

    public string Topic => topic;

    /// <summary>
    /// Returns the last value of each key that the topic has. Keys and values are hashes, as in a <see cref="Fingerprint"/>. If several
    /// partitions have a key, the record with the latest timestamp wins.
    /// </summary>
    public async Task<Dictionary<long, long>> FindAsync(HashSet<long> keys)
    {
        if (_last.Count >= KeysMax)
        {
            _last.Clear();
            _readUpTo.Clear();
        }

        foreach ((int partition, long start, long end) in (await LetterRange.FromAsync(cluster, topic, Position.Start)).Parts)
        {
            PartitionReader<(Fingerprint, long)> reader =
                new(cluster, topic, partition, (_, in _, in record) => (Fingerprint.Of(record), record.Timestamp));
            await foreach (List<(Fingerprint, long)> page in reader.ReadRangeAsync(_readUpTo.GetValueOrDefault(partition, start), end))
            {
                await onPage();
                foreach ((Fingerprint fingerprint, long timestamp) in page)
                    Remember(fingerprint.Key, new LastValue(partition, timestamp, fingerprint.Value), keys);
            }

            _readUpTo[partition] = end;
        }

        return keys.Where(_last.ContainsKey).ToDictionary(key => key, key => _last[key].Value);
    }

    private void Remember(long key, LastValue value, HashSet<long> wanted)
    {
        if (_last.TryGetValue(key, out LastValue known))
        {
            bool isNewer = known.Partition == value.Partition || known.Timestamp <= value.Timestamp;
            if (isNewer) _last[key] = value;
        }
        else if (_last.Count < KeysMax || wanted.Contains(key))
        {
            _last[key] = value;
        }
    }

    private readonly record struct LastValue(int Partition, long Timestamp, long Value);
}
