using System.Collections;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace Chronik.Client;

/// <summary>Writes the values of one type as JSON, or refuses them if they would not arrive whole. Thread-safe.</summary>
internal sealed class JsonValueWriter
{
    private const int DepthMax = 64;
    private const int FirstChecks = 8;

    private readonly JsonContracts _contracts;
    private readonly ValueComparer _comparer;
    private readonly JsonTypeInfo _info;
    private readonly byte[]? _opening; // With the tag, where the contract does not write it.
    private readonly bool _alwaysArrives;
    private int _checks;

    /// <param name="declared">The type that the caller has named.</param>
    /// <param name="isKey">A tag would move a key to another partition, so a key gets one only where its declared type needs it.</param>
    public JsonValueWriter(JsonContracts contracts, ValueComparer comparer, Type declared, Type actual, bool isKey)
    {
        (_contracts, _comparer) = (contracts, comparer);
        JsonTypeInfo? named = JsonTypes.Find(contracts.Json, declared);
        JsonTypeInfo? own = JsonTypes.Find(contracts.Json, actual);
        TypeFamily[] above = isKey ? [] : TypeFamily.DeclaredAbove(contracts.Plain, actual);
        TypeFamily? family = Array.Find(above, one => one.TagOf(actual) is not null);
        bool isPolymorphic = TypeFamily.Declared(contracts.Plain, declared) is { } chosen
            && (chosen.TagOf(actual) is not null || (declared != actual && contracts.FallsBack(actual)));
        if (named is not null && (isPolymorphic || named.ElementType is not null || (isKey && named.PolymorphismOptions is not null)
            || (own is null && named.Kind == JsonTypeInfoKind.None && declared != typeof(object))))
        {
            _info = named;
        }
        else if (family is not null && JsonTypes.Find(contracts.Json, family.Root) is { } root)
        {
            _info = root;
        }
        else
        {
            _info = contracts.Exact(actual);
            family ??= TypeFamily.Declared(contracts.Plain, actual) is { } self && self.TagOf(actual) is not null ? self : null;
            if (family is null && above is [{ } first, ..] && JsonTypes.IsObject(_info))
                throw new JsonException(JsonTypes.Unlisted(actual, first.Root));
            if (family is null && !isKey && JsonTypes.IsObject(_info) && IsUnknownToReaders(declared, actual))
                throw new JsonException(JsonTypes.Unlisted(actual, declared));
            if (!isKey && BaseTypes.Of(actual).Any(BaseTypes.IsOwn)) family ??= TypeFamily.Infer(contracts.Plain, actual, [actual]);
            if (!isKey) _opening = family?.OpeningOf(actual);
        }

        _alwaysArrives = JsonTypes.AlwaysArrives(own is not null && JsonTypes.IsObject(_info) ? contracts.Exact(actual) : _info);
    }

    /// <exception cref="JsonException">The value would not arrive. The message names the member.</exception>
    public byte[] Write(object value)
    {
        byte[] bytes;
        try
        {
            bytes = JsonSerializer.SerializeToUtf8Bytes(value, _info);
        }
        catch (Exception e) when (IsRefusal(e))
        {
            string cause = e switch
            {
                JsonException { Path: { } path } when path.Count('.') > DepthMax / 4 =>
                    "It is nested too deeply, or leads back to its owner. Add [JsonIgnore].",
                JsonException => e.Message,
                _ => $"{e.Message} Add [JsonIgnore], a JsonConverter, or for NaN and infinity [JsonNumberHandling].",
            };
            throw new JsonException($"{FindUnwritable(value, _info.Type.Name, depth: 0)} cannot be written: {cause}", e);
        }

        // No contract shows a constructor that changes its argument, but the first values do. The escape may be a lone surrogate.
        if (!_alwaysArrives || _checks < FirstChecks || bytes.AsSpan().IndexOf("\\uFFFD"u8) >= 0) Check(value, bytes);
        if (_checks < FirstChecks) _checks++;
        if (_opening is null) return bytes;
        return bytes is [_, (byte)'}'] ? [.. _opening, (byte)'}'] : [.. _opening, (byte)',', .. bytes.AsSpan(1)];
    }

    private static bool IsRefusal(Exception e) => !ValueFormat.IsOutage(e);

    /// <summary>No reader finds a generic type. A reader of a concrete base would even take an unknown type for that base.</summary>
    private static bool IsUnknownToReaders(Type declared, Type actual) => declared != actual && BaseTypes.IsOwn(declared)
        && (actual.IsGenericType || (!declared.IsAbstract && !BaseTypes.Below(declared).Contains(actual)));

    private void Check(object value, byte[] bytes)
    {
        object? read;
        try
        {
            read = JsonSerializer.Deserialize(bytes, _info);
            JsonSerializer.Serialize(Stream.Null, read, _info); // The getters fill the same private caches as in the original.
        }
        catch (Exception) when (_alwaysArrives)
        {
            return; // A converter may only write, or need a key that only readers have.
        }
        catch (Exception e) when (IsRefusal(e))
        {
            string? fault = JsonTypes.WhyUnusable(_contracts, JsonTypes.IsObject(_info) ? value.GetType() : _info.Type);
            throw new JsonException(fault ?? $"{_info.Type.Name} cannot be read back: {e.Message} Add a JsonConverter.", e);
        }

        if (_comparer.FindLoss(value, read, _info.Type) is { } loss) throw new JsonException(loss);
    }

    /// <summary>Names the innermost member that fails. Most exceptions of System.Text.Json name none.</summary>
    private string FindUnwritable(object value, string name, int depth)
    {
        if (depth == DepthMax || JsonTypes.Find(_contracts.Json, value.GetType()) is not { } info) return name;
        IEnumerable<(Func<object?> Get, Type Type, string Name)> parts = value is IEnumerable items && info.ElementType is { } element
            ? ((items as IDictionary)?.Values ?? items).Cast<object?>().Select(item => ((Func<object?>)(() => item), element, name))
            : info.Properties.Where(one => one is { Get: not null, CustomConverter: null, NumberHandling: null })
                .Select(one => ((Func<object?>)(() => one.Get!(value)), one.PropertyType, JsonTypes.NameOf(one)));
        foreach ((Func<object?> get, Type type, string member) in parts)
        {
            object? part = null;
            try
            {
                JsonSerializer.Serialize(Stream.Null, part = get(), JsonTypes.Get(_contracts.Json, type));
            }
            catch (Exception e) when (IsRefusal(e))
            {
                return part is null || !CanBeMended(part) ? member : FindUnwritable(part, member, depth + 1);
            }
        }

        return name;

        static bool CanBeMended(object part) => part is IEnumerable || BaseTypes.IsOwn(part.GetType());
    }
}
