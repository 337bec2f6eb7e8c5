using System.Buffers.Binary;
using System.Text;

namespace Chronik.Groups;

/// <summary>
/// Reads the topics in a consumer's subscription. All versions begin with an int16 version and an array of topic names, so newer ones need
/// no change here.
/// </summary>
internal static class ConsumerSubscription
{
    public const string ProtocolType = "consumer";

    private const int VersionBytes = sizeof(short);
    private const int HeaderBytes = VersionBytes + sizeof(int); // The version and the number of topics.
    private const int LengthPrefixBytes = sizeof(short);

    /// <summary>Returns false when the bytes are not a subscription.</summary>
    public static bool TryReadTopics(ReadOnlySpan<byte> subscription, HashSet<string> topics)
    {
        if (subscription.Length < HeaderBytes || BinaryPrimitives.ReadInt16BigEndian(subscription) < 0) return false;
        int count = BinaryPrimitives.ReadInt32BigEndian(subscription[VersionBytes..]);
        ReadOnlySpan<byte> rest = subscription[HeaderBytes..];
        for (int i = 0; i < count; i++)
        {
            if (rest.Length < LengthPrefixBytes) return false;
            int length = BinaryPrimitives.ReadInt16BigEndian(rest);
            if (length < 0 || length > rest.Length - LengthPrefixBytes) return false;
            topics.Add(Encoding.UTF8.GetString(rest.Slice(LengthPrefixBytes, length)));
            rest = rest[(LengthPrefixBytes + length)..];
        }

        return count >= 0;
    }
}
