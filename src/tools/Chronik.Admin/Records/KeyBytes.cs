using System.Buffers.Binary;
using System.Globalization;
using System.Text;
using Chronik.Client;

namespace Chronik.Admin;

/// <summary>The bytes of a key that a person has typed. Numbers are big-endian, as Kafka's serializers write them.</summary>
internal static class KeyBytes
{
    public const string Text = "text";

    public static readonly string[] Types = [Text, "int32", "int64", "uuid", "hex"];

    /// <param name="type">One of <see cref="Types"/>.</param>
    /// <exception cref="ClientException">The text is not of this type.</exception>
    public static byte[] Parse(string key, string type)
    {
        try
        {
            return type switch
            {
                "int32" => BigEndian(int.Parse(key, CultureInfo.InvariantCulture))[sizeof(int)..],
                "int64" => BigEndian(long.Parse(key, CultureInfo.InvariantCulture)),
                "uuid" => Guid.Parse(key).ToByteArray(bigEndian: true),
                "hex" => Convert.FromHexString(key.Replace(" ", "", StringComparison.Ordinal)),
                _ => Encoding.UTF8.GetBytes(key),
            };
        }
        catch (Exception e) when (e is FormatException or OverflowException)
        {
            throw new ClientException($"the key {key} is not of the type {type}") { IsMisuse = true };
        }
    }

    private static byte[] BigEndian(long number)
    {
        byte[] bytes = new byte[sizeof(long)];
        BinaryPrimitives.WriteInt64BigEndian(bytes, number);
        return bytes;
    }
}
