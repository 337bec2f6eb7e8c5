using System.Text;
using System.Text.Unicode;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Client;

/// <summary>The types of acknowledgement. Up to <see cref="Renew"/>, the numbers are Kafka's.</summary>
internal enum JobAnswer : sbyte
{
    Gap,
    Accept,
    Release,
    Reject,
    Renew,

    /// <summary>Releases a job that is not at fault. Kafka counts that as a delivery, and Chronik does not.</summary>
    Return,
}

/// <summary>An answer or a renewal that a reader must send.</summary>
/// <param name="IsRepeated">True if an earlier connection or leader may have taken it.</param>
internal readonly record struct DueAnswer(Job Job, ShareAnswer Answer, bool IsRepeated);

/// <summary>The acknowledgement of neighbouring records.</summary>
internal readonly record struct ShareAnswer(int Partition, long Offset, JobAnswer Type, short Delivery = 0, string? Exception = null)
{
    private const string Ellipsis = "...";

    public long LastOffset { get; init; } = Offset;

    public sbyte KafkaType => (sbyte)(Type == JobAnswer.Return ? JobAnswer.Release : Type);

    /// <summary>The type and the message of an exception, cut between two characters to the length that a leader takes.</summary>
    public static string TextOf(Exception cause)
    {
        string text = $"{cause.GetType()}: {cause.Message}";
        Span<byte> bytes = stackalloc byte[DeadLetterHeaders.ExceptionBytesMax - Ellipsis.Length];
        Utf8.FromUtf16(text, bytes, out int charsRead, out int length);
        return Encoding.UTF8.GetString(bytes[..length]) + (charsRead < text.Length ? Ellipsis : "");
    }

    /// <summary>Sorts answers, joins equal neighbours, and groups them by partition.</summary>
    public static ILookup<int, ShareAnswer> Join(IEnumerable<ShareAnswer> answers)
    {
        List<ShareAnswer> joined = [];
        foreach (ShareAnswer next in answers.OrderBy(one => (one.Partition, one.Offset)))
        {
            if (joined is [.., var last] && last with { Offset = last.LastOffset + 1, LastOffset = next.LastOffset } == next)
                joined[^1] = last with { LastOffset = next.LastOffset };
            else joined.Add(next);
        }

        return joined.ToLookup(one => one.Partition);
    }
}
