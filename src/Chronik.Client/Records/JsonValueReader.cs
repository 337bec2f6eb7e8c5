using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace Chronik.Client;

/// <summary>
/// Reads JSON as one type. By itself, System.Text.Json ignores the discriminator when it is asked for a derived type, and so turns a
/// cancelled order into a placed one. Thread-safe.
/// </summary>
internal sealed class JsonValueReader
{
    private readonly JsonContracts _contracts;
    private readonly Type _wanted;
    private readonly JsonTypeInfo _own;
    private readonly JsonShape _shape;
    private readonly TypeFamily[] _families;
    private readonly Dictionary<Type, JsonShape> _relatives;
    private readonly JsonShape[] _siblings;
    private readonly bool _hasDeclaredBase;
    private readonly byte[]? _ownStart; // Most values begin so, and need no search for their tag.

    public JsonValueReader(JsonContracts contracts, Type wanted)
    {
        (_contracts, _wanted, _own) = (contracts, wanted, JsonTypes.Get(contracts.Json, wanted));
        TypeFamily? declared = TypeFamily.Declared(contracts.Plain, wanted);
        TypeFamily[] above = TypeFamily.DeclaredAbove(contracts.Plain, wanted);
        Type[] roots = above.Length == 0 && JsonTypes.IsObject(_own) ? [.. BaseTypes.Of(wanted).Where(BaseTypes.IsOwn)] : [];
        IEnumerable<Type> below = declared is null && JsonTypes.IsObject(_own) ? BaseTypes.Below(wanted) : [];
        IEnumerable<Type> beside = roots.SelectMany(root => BaseTypes.Below(root, wanted.Assembly).Append(root))
            .Where(one => declared is null || !one.IsAssignableTo(wanted));
        TypeFamily inferred = TypeFamily.Infer(
            contracts.Plain, wanted, below.Concat(roots.Length == 0 ? [] : beside.Prepend(wanted)).Where(one => !one.IsAbstract));
        _families = [.. above.Prepend(declared).Append(inferred.Members.Length == 0 ? null : inferred).OfType<TypeFamily>()];

        _shape = new(contracts.Exact(wanted));
        _relatives = _families.SelectMany(family => family.Members).Select(member => member.DerivedType).Distinct()
            .Where(one => JsonTypes.Find(contracts.Json, one) is not null)
            .ToDictionary(one => one, one => new JsonShape(contracts.Exact(one)));
        _hasDeclaredBase = above.Length > 0;
        bool isView = above.Length > 0 && !above.Any(family => family.Members.Any(one => one.DerivedType.IsAssignableTo(wanted)));
        _siblings = isView ? [] : [.. _relatives.Values.Where(one => !one.Info.Type.IsAssignableTo(wanted) && !one.Info.Type.IsAbstract)];
        if (JsonTypes.IsObject(_shape.Info) && _families.FirstOrDefault()?.OpeningOf(wanted) is { } opening)
            _ownStart = _shape.StartWith(opening);
        object? ownTag = _families.Select(family => family.TagOf(wanted)).FirstOrDefault(tag => tag is not null);
        if (above.Length > 0 || roots.Length > 0) DerivedName = $"{ownTag ?? TypeFamily.NameOf(wanted)}";
    }

    /// <summary>The type's tag, or else its name; null if the type has no base, and so no siblings.</summary>
    public string? DerivedName { get; }

    /// <exception cref="SiblingException">The value has another type with the same base.</exception>
    /// <exception cref="JsonException">The value has no known type.</exception>
    public T? Read<T>(ReadOnlySpan<byte> bytes)
    {
        JsonTypeInfo info = MetadataFor(ref bytes);
        return info is JsonTypeInfo<T> own ? JsonSerializer.Deserialize(bytes, own) : (T?)JsonSerializer.Deserialize(bytes, info);
    }

    private JsonTypeInfo MetadataFor(ref ReadOnlySpan<byte> bytes)
    {
        if (_ownStart is not null && bytes.StartsWith(_ownStart)) return _shape.Info;
        Type? sibling = null;
        string? unknown = null;
        Range? ignored = null;
        foreach (TypeFamily family in _families)
        {
            if (_shape.FindTag(bytes, family.Discriminator, out Range place) is not { } tag) continue;
            Type? actual = family.TypeOf(tag);
            if (actual?.IsAssignableTo(_wanted) == true && _relatives.TryGetValue(actual, out JsonShape? shape))
            {
                return JsonTypes.IsObject(shape.Info)
                    ? shape.Accept(ref bytes, place)
                    : JsonTypes.Find(_contracts.Json, family.Root) ?? shape.Info;
            }

            bool isOwn = family.Root == _wanted && !family.IsInferred;
            if (isOwn && DerivedName is null) return _own; // The application's options decide about an unknown tag.
            if (!isOwn && IsViewOf(actual, family)) ignored = place;
            else if (family.IsInferred && actual?.IsAssignableFrom(_wanted) == true) unknown = $"The value has the base type {actual}.";
            else if (actual is not null) sibling = actual;
            else unknown = $"The value's {family.Discriminator} is \"{tag}\", which names no known relative of {_wanted}. "
                + "[JsonDerivedType] on the base gives a type its name.";
        }

        if (sibling is not null) throw new SiblingException(sibling, _wanted);
        if (unknown is not null) throw new JsonException(unknown);
        if (_wanted.IsAbstract || _own.TypeClassifier is not null) return _own;
        if (ignored is null && _siblings.Length > 0) _shape.ThrowIfAnotherFitsBetter(bytes, _siblings, _hasDeclaredBase);
        return _shape.Accept(ref bytes, ignored);
    }

    /// <summary>A type that its base does not list has no tag. It is a view of its listed ancestor, or without one, of any type.</summary>
    private bool IsViewOf(Type? actual, TypeFamily family)
    {
        if (family.IsInferred) return DerivedName is null || _families.Length > 1;
        Type[] tagged = [.. family.Members.Where(member => member.TypeDiscriminator is not null).Select(member => member.DerivedType)];
        if (tagged.Any(one => one.IsAssignableTo(_wanted))) return false;
        return actual is null || actual.IsAssignableFrom(_wanted) || !tagged.Any(one => one.IsAssignableFrom(_wanted));
    }
}
