using System.Collections;
using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace Chronik.Client;

/// <summary>Compares a value with what a reader gets for it. Thread-safe.</summary>
internal sealed class ValueComparer(JsonContracts contracts)
{
    private readonly ConcurrentDictionary<(Type Type, bool IsUnwritten), StoredMember[]> _members = new();

    /// <summary>Names the first member that differs, and the cure; null if there is none.</summary>
    public string? FindLoss(object sent, object? read, Type declared) =>
        Compare(sent, read, declared, new(declared.Name, IsWritten: true, new(ReferenceEqualityComparer.Instance)));

    private string? Compare(object? sent, object? read, Type declared, Place place)
    {
        if (ReferenceEquals(sent, read)) return null;
        if (place.IsWritten && JsonTypes.Find(contracts.Json, declared) is { } own && JsonTypes.HasOwnConverter(own)) return null;
        if (sent is null || read is null) return place.Loss();
        Type type = sent.GetType();
        if (declared == typeof(object) && read is JsonElement && sent is not JsonElement)
            return place.Loss("would arrive as a JsonElement. Declare it with its real type, or as JsonElement");
        if (sent is string or Enum || type.IsPrimitive)
        {
            if (sent.Equals(read)) return null;
            return place.Loss($"{read}".Contains('\uFFFD') ? "has a lone surrogate. Cut text only between runes" : null);
        }

        JsonTypeInfo? info = JsonTypes.Find(contracts.Json, type);
        bool isSimple = info is not null && !BaseTypes.IsOwn(type) && type != typeof(object)
            && (info.Kind == JsonTypeInfoKind.None || (info.ElementType is not null && sent is not IEnumerable));
        if (isSimple && type == read.GetType())
            return JsonSerializer.Serialize(sent, info!) == JsonSerializer.Serialize(read, info!) ? null : place.Loss();

        RuntimeHelpers.EnsureSufficientExecutionStack();
        if (!place.Open.Add(sent)) return null;
        string? loss = sent is IEnumerable items && read is IEnumerable others
            ? CompareItems(items, others, JsonTypes.Find(contracts.Json, declared)?.ElementType ?? typeof(object), place)
            : CompareMembers(sent, read, place.IsWritten && info is not null && JsonTypes.IsObject(info) ? info : null, place);
        place.Open.Remove(sent);
        return loss;
    }

    private string? CompareMembers(object sent, object read, JsonTypeInfo? info, Place place)
    {
        Type type = sent.GetType();
        if (type != read.GetType())
            return contracts.FallsBack(type) ? null : place.Loss($"would lose its type {type.Name}. Add a JsonConverter");
        StoredMember[] members = _members.GetOrAdd((type, info is null), static (key, info) => [.. StoredMember.Of(key.Type, info)], info);
        foreach (StoredMember member in members)
        {
            if (member is { IsCopied: true, Property.CustomConverter: not null }) continue;

            // The application can mend only its own types, so the outer member stands for the inside of others.
            Place inner = BaseTypes.IsOwn(member.Member.DeclaringType!) && place.IsWritten
                ? place with { Name = member.Name, IsWritten = member.Property is { Get: not null } && StoredMember.IsSet(member.Property) }
                : place;
            if (Compare(member.Get(sent), member.Get(read), member.Type, inner) is { } loss) return loss;
        }

        return null;
    }

    private string? CompareItems(IEnumerable sent, IEnumerable read, Type element, Place place)
    {
        List<object?> items = [.. sent.Cast<object?>()], others = [.. read.Cast<object?>()];
        if (items.Count != others.Count) return place.Loss();
        if (sent is IDictionary pairs && read is IDictionary found)
        {
            (items, others) = ([.. pairs.Values.Cast<object?>()], [.. found.Values.Cast<object?>()]);
            object[] keys = [.. pairs.Keys.Cast<object>()];
            if (keys.All(found.Contains)) others = [.. keys.Select(key => found[key])];
            else if (contracts.Json.DictionaryKeyPolicy is null) return place.Loss("would arrive with other keys. Use valid strings");
        }

        string name = read.GetType().Name;
        for (int i = 0; i < items.Count; i++)
        {
            if (Compare(items[i], others[i], element, place) is not { } loss) continue;
            if (name.Contains("Stack") && items.Count > 1) return place.Loss("would arrive in reverse order. Use a list");
            bool hasOrder = !name.Contains("HashSet") && !name.Contains("Bag");
            if (hasOrder || others.TrueForAll(other => Compare(items[i], other, element, place) is not null)) return loss;
        }

        return null;
    }

    /// <param name="IsWritten">False within a member that JSON does not both write and set.</param>
    /// <param name="Open">The objects around this one, which end a cycle.</param>
    private readonly record struct Place(string Name, bool IsWritten, HashSet<object> Open)
    {
        public string Loss(string? problem = null) => IsWritten
            ? $"{Name} {problem ?? "would arrive changed, perhaps by its constructor. Add a JsonConverter"}, or add [JsonIgnore]."
            : $"{Name} would be lost. Give it [JsonInclude] or a property with a setter, or [JsonIgnore] if it need not arrive.";
    }
}
