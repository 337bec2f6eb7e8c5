using System.Text;
using System.Text.Unicode;

namespace Chronik.Schemas;

/// <summary>One occurrence of a field in the binary format. The default instance is the default value of every type.</summary>
/// <remarks>A number is in <c>Bits</c>, any other value in <c>Bytes</c>. <c>Position</c> orders the occurrences in a message.</remarks>
internal readonly record struct ProtoValue(ulong Bits, ReadOnlyMemory<byte> Bytes = default, ProtoWire Wire = default, int Position = 0)
{
    public bool IsDefault => Bits == 0 && Bytes.IsEmpty;

    public string Text =>
        Utf8.IsValid(Bytes.Span) ? Encoding.UTF8.GetString(Bytes.Span) : throw new SchemaException("A string is not valid UTF-8.");
}

/// <summary>One level of a message in the binary format, by field number.</summary>
internal sealed class ProtoData
{
    private readonly Dictionary<int, List<ProtoValue>> _fields = [];

    /// <param name="parts">The occurrences of the message, which Protobuf merges.</param>
    public ProtoData(params IEnumerable<ProtoValue> parts)
    {
        int position = 0;
        foreach (ProtoValue part in parts)
        {
            ProtoReader reader = new(part.Bytes.Span);
            while (reader.HasMore)
            {
                Check(reader.ReadTag(out int number, out ProtoWire wire));
                Check(reader.ReadValue(number, wire, depth: 0, out ulong bits, out Range content));
                if (!_fields.TryGetValue(number, out List<ProtoValue>? values))
                {
                    values = new(capacity: 1);
                    _fields[number] = values;
                }

                values.Add(new ProtoValue(bits, part.Bytes[content], wire, position++));
            }
        }
    }

    public IEnumerable<int> Numbers => _fields.Keys;

    /// <summary>The last occurrence of a field, which is the one that counts.</summary>
    public ProtoValue this[int number] => Has(number) ? _fields[number][^1] : default;

    public bool Has(int number) => _fields.ContainsKey(number);

    public IReadOnlyList<ProtoValue> All(int number) => _fields.GetValueOrDefault(number) ?? [];

    public IEnumerable<ProtoData> Messages(int number) => All(number).Select(value => new ProtoData(value));

    /// <summary>The items of a repeated field, packed or not.</summary>
    public IEnumerable<ProtoValue> Items(int number, ProtoWire wire) =>
        All(number).SelectMany(value => value.Wire == wire ? [value] : Unpack(value, wire).Select(bits => new ProtoValue(bits)));

    private static List<ulong> Unpack(ProtoValue value, ProtoWire wire)
    {
        List<ulong> items = [];
        ProtoReader reader = new(value.Bytes.Span);
        while (reader.HasMore)
        {
            Check(reader.ReadNumber(wire, out ulong bits));
            items.Add(bits);
        }

        return items;
    }

    private static void Check(string? problem)
    {
        if (problem is not null) throw new SchemaException(problem);
    }
}
