using Chronik.Client;
using Chronik.Model;
using Chronik.Protocol.Messages;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Admin;

/// <summary>Chooses what to send for a letter: its copy or the original record. Refuses letters that may be forged.</summary>
/// <remarks>
/// A dead letter names its origin, which is the topic, partition and offset of the failed record. It may also hold a copy of that record,
/// and is whole if the copy has all headers. A parcel is a letter together with the record to send for it.
/// </remarks>
internal sealed class LetterOriginals(KafkaCluster cluster, LetterProof proof)
{
    private const int BytesAtOnce = 8 << 20;

    private readonly Dictionary<string, MetadataResponse.MetadataResponseTopic> _topics = [];

    /// <summary>
    /// Gives each parcel its record or a refusal. Returns false, and changes no parcel, if the original records of several letters do not
    /// fit into memory together.
    /// </summary>
    /// <param name="parcels">All from one partition.</param>
    public async Task<bool> TryFillAsync(Parcel[] parcels)
    {
        LetterOrigin origin = parcels[0].Origin;
        long copiedBytes = 0;
        bool needsProof = await proof.IsNeededAsync(origin);
        Dictionary<long, NewRecord> originals;
        try
        {
            if (!_topics.ContainsKey(origin.Topic)) _topics[origin.Topic] = await DescribeAsync(origin.Topic);
            _topics[origin.Topic].ChoosePartitions([origin.Partition]); // Throws if the topic has no such partition.
            PartitionReader<NewRecord> reader = new(cluster, origin.Topic, origin.Partition, (_, in _, in record) => CountAndCopy(record));
            IEnumerable<Parcel> needOriginal = parcels.Where(parcel => needsProof || !parcel.Letter.IsWhole);
            originals = await reader.ReadAtAsync(needOriginal.Select(parcel => parcel.Origin.Offset));
        }
        catch (ClientException e) when (!e.IsTemporary)
        {
            // If the topic could be described, the missing permission is Read.
            bool lacksRead = e.Error == KafkaError.TopicAuthorizationFailed && _topics.ContainsKey(origin.Topic);
            string refusal = needsProof && lacksRead ? $"checking it needs Read on {origin.Topic}. {proof.Advice(origin)}" : e.Message;
            foreach (Parcel parcel in parcels)
            {
                bool canSendOwnContent = lacksRead && !needsProof && parcel.Letter.HasCopy;
                if (!canSendOwnContent) parcel.Refusal = refusal;
            }

            return true;
        }

        if (AreTooLarge()) return false;
        foreach (Parcel parcel in parcels)
            await FillAsync(parcel, originals.TryGetValue(parcel.Origin.Offset, out NewRecord found) ? found : null, needsProof);
        return true;

        bool AreTooLarge() => copiedBytes > BytesAtOnce && parcels.Length > 1;

        NewRecord CountAndCopy(in RecordView record)
        {
            copiedBytes += record.CopyBytes();
            if (AreTooLarge()) return default; // All originals will be discarded, so copy no more.
            if (record.WhyTooLarge() is { } limit) throw new ClientException($"{limit}.");
            return record.CopyWithout(DeadLetterHeaders.Prefix);
        }
    }

    private async Task<MetadataResponse.MetadataResponseTopic> DescribeAsync(string topic)
    {
        MetadataResponse.MetadataResponseTopic described = await cluster.TopicAsync(topic);
        described.TopicId = (await cluster.MetadataAsync([topic], withIds: true)).Topics[0].TopicId;
        return described;
    }

    private async Task FillAsync(Parcel parcel, NewRecord? original, bool needsProof)
    {
        // The original has the headers that some copies lack. But after a topic was mirrored, another record may be at its offset.
        DeadLetter letter = parcel.Letter;
        bool isOfEarlierTopic = letter.TopicId is { } id && id != $"{new TopicId(_topics[parcel.Origin.Topic].TopicId)}";
        if (isOfEarlierTopic) original = null;
        if (original is { } record && !letter.IsWhole)
        {
            bool matchesLetter = !letter.HasCopy || Fingerprint.Of(record) == parcel.Fingerprint;
            if (matchesLetter) parcel.Record = record;
        }

        if (original is null && !letter.HasCopy) parcel.Refusal = $"it has no copy of the record, and {parcel.Origin} is deleted.";
        else if (needsProof && await proof.FindProblemAsync(letter, parcel.Record, original) is { } problem)
            parcel.Refusal = $"{problem} {proof.Advice(parcel.Origin)}";
    }
}
