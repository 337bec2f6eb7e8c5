using Chronik.Admin;
using Chronik.Client;
using Chronik.Schemas;

namespace Chronik.Cli;

/// <summary>Gets the schemas of records for <c>consume</c>. It looks for the registry only when a record seems to name a schema.</summary>
internal sealed class SchemaLookup(Session session, RegistryOption option) : IDisposable
{
    /// <summary>
    /// After this many unknown ids, no more schemas are requested. Binary records without a schema can each seem to begin with another id,
    /// and would otherwise cost one request each.
    /// </summary>
    private const int MissesMax = 100;

    private readonly Dictionary<(SchemaId, string), NamedSchema?> _known = [];
    private RegistryClient? _registry;
    private int _misses;
    private bool _hasGivenUp;

    /// <summary>Says that records are decoded. --registry then counts as used, also if none of them has a schema.</summary>
    public void Expect() => session.Get(option);

    /// <summary>Blocks, because a record cannot be held across an await.</summary>
    public NamedSchema? Find(SchemaId id, string subject)
    {
        if (_known.TryGetValue((id, subject), out NamedSchema? known)) return known;
        if (_hasGivenUp || id == default) return null;
        NamedSchema? schema = Task.Run(() => FindAsync(id, subject)).GetAwaiter().GetResult();
        _known[(id, subject)] = schema;
        return schema;
    }

    public void Dispose() => _registry?.Dispose();

    /// <summary>
    /// A registry can have several contexts (namespaces), each with its own ids. The subject in the request selects the context.
    /// </summary>
    private static async Task<NamedSchema> AskAsync(RegistryClient registry, SchemaId id, string subject)
    {
        if (id.Guid is not null) return await registry.ParseAsync($"schemas/guids/{id}");
        try
        {
            NamedSchema schema = await registry.ParseAsync($"schemas/ids/{id}?subject={Uri.EscapeDataString(subject)}");
            return schema with { IsOfSubject = schema.Subject is not null };
        }
        catch (RegistryRefusal refusal) when (refusal.Code == RegistryErrors.SchemaNotFound)
        {
            return await registry.ParseAsync($"schemas/ids/{id}"); // Other registries may answer only with the subject's own ids.
        }
    }

    private async Task<NamedSchema?> FindAsync(SchemaId id, string subject)
    {
        try
        {
            _registry ??= await option.FindAsync(session);
            if (_registry is not null) return await AskAsync(_registry, id, subject);
            _hasGivenUp = true;
        }
        catch (RegistryRefusal refusal) when (refusal.Code is RegistryErrors.SchemaNotFound or RegistryErrors.Forbidden)
        {
            _misses++;
            if (_misses == MissesMax) GiveUp($"the registry lacks {MissesMax} of their ids");
        }
        catch (Exception e) when (e is ClientException or ConnectionLostException)
        {
            GiveUp(e.Message);
        }

        return null;
    }

    private void GiveUp(string reason)
    {
        _hasGivenUp = true;
        session.PrintNote($"records with further schemas are not decoded: {reason}");
    }
}
