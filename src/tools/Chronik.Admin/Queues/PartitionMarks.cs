using System.Security.Cryptography;
using System.Text;

namespace Chronik.Admin;

/// <summary>Which letters of one partition are handled. The text of the marks is the metadata of a committed offset.</summary>
/// <remarks>
/// A mark is a range of offsets whose dead letters are handled; all other letters are open. The letters of several groups alternate, so
/// each group has its own ranges, which say nothing about other groups. The text is <c>VERSION;TOPIC_ID;RANGES_OF_ALL</c>, followed by
/// <c>;KEY:RANGES</c> for each group. A key is a short hash of a group's name.
/// </remarks>
internal sealed class PartitionMarks(Guid topicId)
{
    /// <summary>The default of offset.metadata.max.bytes.</summary>
    public const int TextMax = 4096;

    /// <summary>Tells the user why the text has no room for another mark.</summary>
    public const string FullMessage = "too many open letters lie between handled ones. Send or dismiss the oldest open letters first.";

    private const string Version = "1";
    private const int CachedKeysMax = 1_000;
    private const int KeyHashBytes = 6;

    private readonly Dictionary<string, OffsetSet> _groups = []; // By key.
    private readonly Dictionary<string, string> _keys = []; // By group, to save a hash for each letter.

    /// <summary>The offsets that have no open letter of any group, so that readers can skip them.</summary>
    public OffsetSet HandledOffsets { get; private set; } = new();

    public bool IsEmpty => HandledOffsets.IsEmpty && _groups.Count == 0;

    /// <summary>Null if the text is not understood. The marks of an earlier topic with the same name are dropped.</summary>
    /// <param name="text">Empty after a reset of the group: then all letters before the committed offset are handled.</param>
    public static PartitionMarks? Parse(Guid topicId, long committed, string text)
    {
        PartitionMarks marks = new(topicId);
        if (text.Length > 0)
        {
            if (text.Split(';') is not [Version, string id, string all, .. string[] groups]) return null;
            if (id != $"{topicId:N}") return marks;
            if (OffsetSet.Parse(all) is not { } common) return null;
            marks.HandledOffsets = common;
            foreach (string group in groups)
            {
                if (group.Split(':') is not [string key, string ranges] || OffsetSet.Parse(ranges) is not { } own) return null;
                marks._groups[key] = own;
            }
        }

        marks.HandledOffsets.Add(0, committed);
        return marks;
    }

    public bool IsMarked(DeadLetter letter) => HandledOffsets.Contains(letter.Offset) || OfGroup(letter)?.Contains(letter.Offset) == true;

    /// <summary>The offsets that have no open letter of this letter's group; null for none.</summary>
    public OffsetSet? OfGroup(DeadLetter letter) => _groups.GetValueOrDefault(KeyOf(letter));

    /// <summary>Marks the letters of this letter's group, from the offset <c>from</c> up to and including this letter.</summary>
    public void AddForGroup(DeadLetter letter, long from)
    {
        string key = KeyOf(letter);
        if (!_groups.ContainsKey(key)) _groups[key] = new OffsetSet();
        _groups[key].Add(from, letter.Offset + 1);
    }

    /// <summary>A short key for the letter's group, whose name alone may be longer than the text allows.</summary>
    public string KeyOf(DeadLetter letter)
    {
        string group = letter.Group ?? "";
        if (_keys.TryGetValue(group, out string? key)) return key;
        if (_keys.Count == CachedKeysMax) _keys.Clear();
        key = Convert.ToBase64String(SHA256.HashData(Encoding.UTF8.GetBytes(group)), 0, KeyHashBytes);
        _keys[group] = key;
        return key;
    }

    /// <summary>Drops the ranges that <see cref="HandledOffsets"/> has made needless, and returns the text.</summary>
    public string Pack()
    {
        foreach ((string key, OffsetSet own) in _groups)
        {
            own.RemoveRangesWithin(HandledOffsets);
            if (own.IsEmpty) _groups.Remove(key);
        }

        return $"{Version};{topicId:N};{HandledOffsets}{string.Concat(_groups.Select(group => $";{group.Key}:{group.Value}"))}";
    }
}
