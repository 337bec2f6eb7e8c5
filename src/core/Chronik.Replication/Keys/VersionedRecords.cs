using System.Text;
using Chronik.Model;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Replication;

/// <summary>Checks the key, the partition and the headers of each record for a topic with key.index=versions.</summary>
internal static class VersionedRecords
{
    /// <summary>Why the record is refused; null if it is well formed.</summary>
    public static string? WhyInvalid(GroupContext group, in RecordView record, long version, RequiredAcks acks)
    {
        if (record.IsKeyNull) return "a topic with key.index=versions needs a key";
        int home = Partitioner.PartitionOf(record.Key, group.Config.VersionedPartitions);
        if (home != group.Name.Partition) return $"its key belongs in partition {home}. With librdkafka, set partitioner=murmur2_random";
        bool isEvent = version != VersionHeader.Missing && !record.IsValueNull; // A record with a version and a value is no mark.
        if (!isEvent && DeletionMark.HasHeaderOrMisspelling(record)) return FlawOfMark(group.Config, record, acks);
        return FlawOfVersion(group.Config, record, version, acks) ?? MissingHeader(record, group.Config.RequiredHeaders);
    }

    private static string? FlawOfVersion(TopicConfig config, in RecordView record, long version, RequiredAcks acks)
    {
        const string Header = $"the header {VersionHeader.Name}";
        if (version == VersionHeader.Invalid) return $"{Header} must appear once, with a decimal number from 1 as text";
        if (version != VersionHeader.Missing) return acks == RequiredAcks.All ? null : $"{Header} needs acks=all";
        if (VersionHeader.IsMisspelt(record)) return $"a header looks like {VersionHeader.Name}, but must be spelt exactly so";
        if (record.IsValueNull) return $"a tombstone needs {Header}";
        return config.IsCompacted ? $"a compacted topic with key.index=versions needs {Header}" : null;
    }

    private static string? FlawOfMark(TopicConfig config, in RecordView record, RequiredAcks acks)
    {
        const string Header = $"the header {DeletionMark.Name}";
        if (config.IsCompacted) return $"a compacted topic does not take {Header}. Delete the key with a tombstone";
        if (DeletionMark.Read(record) is not null) return acks == RequiredAcks.All ? null : $"{Header} needs acks=all";
        return $"{Header} must appear once, spelt exactly so, with a version as text. It needs a null value, and no {VersionHeader.Name}";
    }

    private static string? MissingHeader(in RecordView record, ReadOnlySpan<char> required)
    {
        foreach (Range item in required.Split(','))
        {
            ReadOnlySpan<char> names = required[item].Trim();
            if (!names.IsEmpty && !HasAny(record, names)) return $"it lacks the header {names}, which key.required.headers demands";
        }

        return null;
    }

    private static bool HasAny(in RecordView record, ReadOnlySpan<char> names)
    {
        foreach (Range name in names.Split('|'))
        {
            foreach (RecordHeaderView header in record.Headers)
                if (Ascii.Equals(header.Key, names[name].Trim())) return true;
        }

        return false;
    }
}
