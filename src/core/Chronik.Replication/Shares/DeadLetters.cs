using Chronik.Model;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Replication;

/// <summary>Makes a letter for each dead record of one share group (KIP-1191).</summary>
/// <remarks>
/// A record is dead if a member has rejected it, or if it has reached the delivery limit. Its letter has headers that say where the record
/// is and why it failed. The group's settings may also ask for a copy of the record.
/// </remarks>
internal sealed class DeadLetters(GroupContext group, StateMachine machine, ShareDelivery shares, string groupId) : IDeliverySource
{
    /// <summary>A new leader's metadata may not have the group's setting yet.</summary>
    private static readonly TimeSpan MetadataGracePeriod = TimeSpan.FromSeconds(30);

    private readonly long _begunAt = group.Node.Time.GetTimestamp();
    private readonly string _topicId = $"{group.Id.Topic}";

    public string? Topic => ConfigOf(group, groupId)?.Topic;

    public bool IsGivenUp => !MayBeWanted(group, groupId) && group.Node.Time.GetElapsedTime(_begunAt) > MetadataGracePeriod;

    public long Waiting => shares.DeadOf(groupId).Sum(range => range.Next - range.First);

    /// <summary>Null if the group writes no letters for this topic. A letter never gets a letter in its own topic.</summary>
    public static DeadLetterConfig? ConfigOf(GroupContext group, string groupId) =>
        group.Node.Targets.LettersOf(groupId, group.Name.Topic) is { } config && config.Topic != group.Name.Topic ? config : null;

    /// <summary>True if dead records must be kept. Outdated metadata may lack the group's setting.</summary>
    public static bool MayBeWanted(GroupContext group, string groupId) =>
        group.Config.MayBeOutdated || ConfigOf(group, groupId) is not null;

    public TimeSpan? DueIn() => shares.DeadOf(groupId).Any() ? TimeSpan.Zero : null;

    public DeliveryTarget Find(string topic) => group.Node.Targets.ForLetters(topic);

    public (DeliveryChange? Change, string? Problem) Take(Func<DeliveryTarget, DeliveryBatch> newBatch)
    {
        if (ConfigOf(group, groupId) is not { } config)
        {
            if (!IsGivenUp) return (null, "the group has no errors.deadletterqueue.topic.name");
            group.Effects.Log($"{group.Name}: {groupId} has no topic for dead letters any more, so {Waiting} records get none");
            shares.DropDead(groupId);
            return default;
        }

        DeliveryTarget target = Find(config.Topic);
        if (target.Config is null) return (null, target.Problem);
        ShareRange[] dead = [.. shares.DeadOf(groupId).SelectMany(OneByOne).Take(DeliveryBatch.RecordsMax)];
        DeliveryBatch batch = newBatch(target);
        Fill(batch, dead, config);
        if (batch.Count == 0) return (null, $"not even the headers of a letter fit: {batch.Limit}");
        ShareRange[] finished = [.. dead[..batch.Count].Select(range => new ShareRange(range.First, range.Next, 0, IsFinished: true))];
        shares.FinishDead(groupId, finished);
        return (new DeliveryChange(groupId, batch.Build()) { Finished = group.Has(ReplicaFault.FinishDeadApart) ? [] : finished }, null);
    }

    private static IEnumerable<ShareRange> OneByOne(ShareRange range)
    {
        for (KafkaOffset at = range.First; at < range.Next; at += 1) yield return range with { First = at, Next = at + 1 };
    }

    private void Fill(DeliveryBatch batch, ShareRange[] dead, DeadLetterConfig config)
    {
        // An erasure would not reach a copy, and every topic with versions can get key.erase.ms later.
        bool mayBeErased = group.Config.KeyIndex == KeyIndexMode.Versions;
        bool copiesRecords = config.CopiesRecords && !mayBeErased && group.Node.Targets.MayCopy(config, group.Name.Topic);
        // The remark for a letter that ends up without a copy, although the group wants one.
        string? whyNoCopy = null;
        if (copiesRecords) whyNoCopy = "The record is no longer on the broker.";
        else if (config.CopiesRecords && mayBeErased) whyNoCopy = "A record of a topic with versions is not copied: it may be erased.";
        else if (config.CopiesRecords) whyNoCopy = "The user who configured the group's letters may not read this topic.";

        RecordRewriter letters = new();
        RecordPicker picker = NewPicker(letters, copiesRecords ? dead : []);
        foreach (ShareRange record in dead)
        {
            if (!picker.TryPick(record.First.Value, out Range? copy)) return;
            string? remark = whyNoCopy;
            if (picker.WhyTooLarge(record.First.Value) is { } limit) remark = $"The record is too large to be copied: {limit}.";
            if (copy is { } whole)
            {
                if (batch.TryAdd(letters[whole], picker.Compression)) continue;
                if (batch.Count > 0) return; // It may fit alone.
                if (record.Exception is not null && TryAddCopy(batch, record with { Exception = null })) continue; // The copy matters more.
                remark = $"The record is too large to be copied: {batch.Limit}.";
            }

            if (TryAddWithoutCopy(record, remark)) continue;
            // The text of an exception must not keep a letter out of a topic for tiny records.
            if (batch.Count > 0 || !TryAddWithoutCopy(record with { Exception = null }, remark)) return;
        }

        bool TryAddWithoutCopy(ShareRange record, string? remark)
        {
            letters.BeginEmptyRecord();
            letters.AddHeader(DeadLetterHeaders.TopicId, _topicId);
            return batch.TryAdd(letters[FinishLetter(letters, record, remark)], picker.Compression);
        }
    }

    private bool TryAddCopy(DeliveryBatch batch, ShareRange record)
    {
        RecordRewriter letters = new();
        RecordPicker picker = NewPicker(letters, [record]);
        return picker.TryPick(record.First.Value, out Range? copy) && copy is { } whole && batch.TryAdd(letters[whole], picker.Compression);
    }

    private RecordPicker NewPicker(RecordRewriter letters, ShareRange[] dead)
    {
        Dictionary<long, ShareRange> toCopy = dead.ToDictionary(range => range.First.Value);
        return new(machine.Log, toCopy.Keys, group.Node.ScanBytes, (in record) =>
        {
            letters.BeginRecord(record, dropped: DeadLetterHeaders.Prefix);
            letters.AddHeader(DeadLetterHeaders.Copied, "true");
            return FinishLetter(letters, toCopy[record.Offset.Value], remark: null);
        });
    }

    private Range FinishLetter(RecordRewriter letter, ShareRange record, string? remark)
    {
        string cause = record.Death == ShareDeath.Rejected ? DeadLetterHeaders.Rejected : DeadLetterHeaders.DeliveredTooOften;
        letter.AddHeader(DeadLetterHeaders.Topic, group.Name.Topic);
        letter.AddHeader(DeadLetterHeaders.Partition, "", group.Name.Partition);
        letter.AddHeader(DeadLetterHeaders.Offset, "", record.First.Value);
        letter.AddHeader(DeadLetterHeaders.Group, groupId);
        letter.AddHeader(DeadLetterHeaders.DeliveryCount, "", record.Deliveries);
        letter.AddHeader(DeadLetterHeaders.Message, cause);
        if (record.Exception is { } exception) letter.AddHeader(DeadLetterHeaders.Exception, exception);
        if (remark is not null) letter.AddHeader(DeadLetterHeaders.Remark, remark);
        return letter.EndRecord();
    }
}
