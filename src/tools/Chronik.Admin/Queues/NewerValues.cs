using Chronik.Client;
using Chronik.Model;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Admin;

/// <summary>Refuses to send back a record that would change its key's value, in a topic that is compacted or has a key index.</summary>
/// <remarks>
/// A parcel holds the record of a dead letter, and its fingerprint has hashes of that record's key and value. The check compares the
/// value's hash with that of the key's last value in the topic. Offsets would mean nothing after a topic was mirrored or created again.
/// </remarks>
/// <param name="onProgress">Runs between the steps of a long check.</param>
internal sealed class NewerValues(KafkaCluster cluster, ResendOptions options, Func<Task> onProgress)
{
    private const string Advice = "Dismiss the letter, or use `chronik dead-letter resend` with --overwrite.";

    private LastValues? _scan; // Of one topic only, to bound the memory.

    /// <summary>One sentence for each topic that could not be checked.</summary>
    public SortedSet<string> Warnings { get; } = new(StringComparer.Ordinal);

    /// <summary>Sets the <c>Refusal</c> of each parcel whose record must not be sent.</summary>
    public async Task CheckAsync(OriginSettings origin, IEnumerable<Parcel> parcels)
    {
        List<Parcel> keyed = [.. parcels.Where(parcel => parcel.Refusal is null && parcel.Record.Key is not null)];
        if (keyed.Count == 0) return;
        (string topic, bool isKnown, bool isCompacted, string index, _) = origin;
        if (!isKnown)
            Warnings.Add($"If {topic} is compacted or has a key index, this may replace newer values. Checking needs DescribeConfigs.");
        foreach (Parcel parcel in keyed.Where(parcel => index == "versions" && HasVersionHeader(parcel)))
            parcel.Refusal = $"{topic} takes each {VersionHeader.Name} of a key once. Dismiss the letter, or write a new version.";
        keyed.RemoveAll(parcel => parcel.Refusal is not null);
        if (options.Overwrites || (!isCompacted && index == "off")) return;
        try
        {
            Dictionary<long, long> latest = await (index == "off" ? ScanAsync(topic, keyed) : LookUpAsync(topic, keyed));
            foreach (Parcel parcel in keyed.Where(parcel => latest.GetValueOrDefault(parcel.Fingerprint.Key) != parcel.Fingerprint.Value))
                parcel.Refusal = $"its key has a newer value in {topic}, or is deleted. {Advice}";
        }
        catch (ClientException e) when (!e.IsTemporary && e.Error != KafkaError.None)
        {
            foreach (Parcel parcel in keyed) parcel.Refusal = $"its key may have a newer value. {e.Message} {Advice}";
        }
    }

    private static bool HasVersionHeader(Parcel parcel) => parcel.Record.Headers.Any(header => header.Key == VersionHeader.Name);

    private Task<Dictionary<long, long>> ScanAsync(string topic, List<Parcel> parcels)
    {
        if (_scan?.Topic != topic) _scan = new LastValues(cluster, topic, onProgress);
        return _scan.FindAsync([.. parcels.Select(parcel => parcel.Fingerprint.Key)]);
    }

    /// <summary>Asks the key index. Returns the hash of each key's last value, by the hash of the key.</summary>
    private async Task<Dictionary<long, long>> LookUpAsync(string topic, List<Parcel> parcels)
    {
        Dictionary<long, long> latest = [];
        KeyReader reader = new(cluster, topic);
        foreach (Parcel parcel in parcels)
        {
            await onProgress();
            KeyPage page = await reader.LastAsync(parcel.Record.Key!.Value);
            page.ForEach((in record) => latest[parcel.Fingerprint.Key] = Fingerprint.Of(record).Value);
        }

        return latest;
    }
}
