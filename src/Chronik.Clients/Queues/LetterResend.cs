using Chronik.Model;
using Chronik.Protocol.Compression;
using Chronik.Protocol.Messages;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Clients;

/// <summary>Writes the records of dead letters to their original partitions again, with the permissions of the caller.</summary>
/// <remarks>A letter whose record cannot be found, or that may be forged, is skipped. A failure to write ends the run.</remarks>
internal sealed class LetterResend
{
    public const string Consequences =
        "Every group reads such a record again, not only the one that failed. The letter stays, so sending it twice writes two records.";

    private const int LettersAtOnce = 64; // Their records are in memory together.
    private const int BytesAtOnce = 8 << 20;
    private const int CausesMax = 10;

    private readonly KafkaCluster _cluster;
    private readonly LetterProof _proof;
    private readonly bool _isDry;
    private readonly Dictionary<string, MetadataResponse.MetadataResponseTopic> _topics = [];
    private readonly Dictionary<string, Producer> _producers = [];
    private readonly SortedSet<string> _targets = new(StringComparer.Ordinal);
    private readonly List<string> _causes = [];
    private long _sent;
    private long _skipped;

    private LetterResend(KafkaCluster cluster, LetterProof proof, bool isDry) => (_cluster, _proof, _isDry) = (cluster, proof, isDry);

    public IReadOnlyCollection<string> Targets => _targets;

    /// <summary>Such as "2 records back to orders". Names all topics, because the headers of letters can name any topic.</summary>
    public string Summary => $"{Words.Count(_sent, "record")} back to {string.Join(", ", _targets)}";

    /// <summary>Why letters are skipped.</summary>
    public IReadOnlyList<string> Refusals =>
        _skipped > CausesMax ? [.. _causes, $"In all, {Words.Count(_skipped, "letter")} cannot be sent back."] : _causes;

    /// <param name="isDry">True to find the records, but write nothing.</param>
    /// <param name="trusted">The origins whose letters need no <see cref="LetterProof"/>.</param>
    /// <exception cref="ClientException">No letter can be sent back, or a broker refuses.</exception>
    public static async Task<LetterResend> RunAsync(KafkaCluster cluster, LetterRange range, bool isDry, params string[] trusted)
    {
        LetterResend run = new(cluster, new LetterProof(cluster, range.Topic, trusted), isDry);
        try
        {
            await foreach (List<Item> page in range.ReadAsync(cluster, Read))
                foreach (Item[] some in page.Chunk(LettersAtOnce))
                    await run.SendAsync(some);
        }
        catch (ClientException e) when (run._producers.Count > 0)
        {
            string doubt = run._producers.Values.Sum(one => one.Doubtful) is > 0 and int more ? $"; {more} more may be written or not" : "";
            string message = $"{e.Message.TrimEnd('.')}. Records written: {run._producers.Values.Sum(one => one.Written)}{doubt}.";
            throw new ClientException(message) { Error = e.Error, IsTemporary = e.IsTemporary };
        }

        if (run._sent > 0) return run;
        throw new ClientException(run._skipped > 0 ? string.Join('\n', run.Refusals) : $"{range.Topic} has no such dead letter.");

        static Item Read(int partition, in RecordBatchView batch, in RecordView record) => record.WhyTooLarge() is { } limit
            ? new(DeadLetter.Read(partition, record), default) { Obstacle = $"{limit}." }
            : new(DeadLetter.Read(partition, record), record.CopyWithout(DeadLetterHeaders.Prefix));
    }

    private async Task SendAsync(Item[] items)
    {
        foreach (IGrouping<LetterOrigin?, Item> same in items.GroupBy(one => one.Letter.Origin is { } at ? at with { Offset = 0 } : null))
        {
            if (same.Key is { } origin) await SendAsync(origin, [.. same]);
            else Skip(same, "its headers name no origin.");
        }

        foreach (Producer producer in _producers.Values) await producer.FlushAsync();
    }

    private async Task SendAsync(LetterOrigin origin, Item[] items)
    {
        if (await FindRecordsAsync(origin, items) is { } records)
        {
            await WriteAsync(origin, records);
            return;
        }

        foreach (Item[] half in items.Chunk((items.Length + 1) / 2)) await SendAsync(half);
    }

    /// <summary>Null if the original records of several letters do not fit into memory together.</summary>
    private async Task<List<NewRecord>?> FindRecordsAsync(LetterOrigin origin, Item[] items)
    {
        long bytes = 0;
        bool needsProof = await _proof.IsNeededAsync(origin);
        Dictionary<long, NewRecord> originals;
        try
        {
            if (!_topics.ContainsKey(origin.Topic)) _topics[origin.Topic] = await _cluster.TopicAsync(origin.Topic);
            _topics[origin.Topic].Choose([origin.Partition]);
            PartitionReader<NewRecord> reader = new(_cluster, origin.Topic, origin.Partition, (_, in _, in record) => Copy(record));
            originals = await reader.PickAsync(
                items.Where(one => needsProof || !one.Letter.HasCopy).Select(one => one.Letter.Origin!.Offset));
        }
        catch (ClientException e) when (!e.IsTemporary)
        {
            bool lacksRead = needsProof && e.Error == KafkaError.TopicAuthorizationFailed && _topics.ContainsKey(origin.Topic);
            Skip(items, lacksRead ? $"checking it needs Read on {origin.Topic}. {_proof.WayOut(origin)}" : e.Message);
            return [];
        }

        if (AreTooLarge()) return null;
        List<NewRecord> records = [];
        foreach (Item item in items)
        {
            NewRecord? original = originals.TryGetValue(item.Letter.Origin!.Offset, out NewRecord found) ? found : null;
            if (item.Obstacle is { } obstacle) Skip([item], obstacle);
            else if ((item.Letter.HasCopy ? item.Content : original) is not { } record)
                Skip([item], $"it has no copy of the record, and {item.Letter.Origin} is deleted.");
            else if (needsProof && await _proof.DoubtAsync(item.Letter, item.Content, original) is { } doubt)
                Skip([item], $"{doubt} {_proof.WayOut(origin)}");
            else records.Add(record);
        }

        return records;

        bool AreTooLarge() => bytes > BytesAtOnce && items.Length > 1;

        NewRecord Copy(in RecordView record)
        {
            bytes += record.CopyBytes();
            if (AreTooLarge()) return default;
            if (record.WhyTooLarge() is { } limit) throw new ClientException($"{limit}.");
            return record.CopyWithout(DeadLetterHeaders.Prefix);
        }
    }

    private async Task WriteAsync(LetterOrigin origin, List<NewRecord> records)
    {
        if (records.Count == 0) return;
        _sent += records.Count;
        _targets.Add(origin.Topic);
        if (_isDry) return;
        if (!_producers.TryGetValue(origin.Topic, out Producer? producer))
            _producers[origin.Topic] = producer = await Producer.OpenAsync(_cluster, _topics[origin.Topic], CompressionType.None);
        foreach (NewRecord record in records) await producer.AddAsync(record, origin.Partition);
    }

    private void Skip(IEnumerable<Item> items, string cause)
    {
        foreach ((DeadLetter letter, _) in items)
            if (++_skipped <= CausesMax)
                _causes.Add($"The letter {letter.Partition}@{letter.Offset} cannot be sent back: {Harmless.Line(cause)}");
    }

    private sealed record Item(DeadLetter Letter, NewRecord Content)
    {
        /// <summary>Why the letter has no content here; null if it has.</summary>
        public string? Obstacle { get; init; }
    }
}
