using System.Text.Json;
using System.Text.Json.Nodes;

namespace Chronik.Schemas;

/// <summary>Finds the subschemas of a document, and links each $ref. An address is only a name: nothing is fetched.</summary>
/// <remarks>
/// The loader first reads all subschemas and queues each $ref; then it resolves the queue. A resource is the root or a subschema with an
/// $id, and is the base for the addresses inside it. A reference is another registered schema that this one uses.
/// </remarks>
internal sealed class JsonSchemaLoader(JsonSchemaDocument document)
{
    private const int MaxAddressLength = 2_000;
    private const int MaxSubschemas = 25_000;
    private static readonly Uri DefaultAddress = new("schema://registry/");

    private readonly Queue<PendingLink> _links = [];
    private readonly Dictionary<string, JsonSchemaPattern> _patterns = [];
    private Dictionary<string, JsonSchemaResource>? _indirectResources;
    private bool _isLinking;

    public static JsonSchemaDocument Load(string canonical, IReadOnlyList<ResolvedReference> references)
    {
        JsonNode json = JsonNode.Parse(canonical, documentOptions: new JsonDocumentOptions { MaxDepth = SchemaLimits.Depth })
            ?? throw new SchemaException("A schema must be an object, true or false.");
        JsonSchemaDocument document = new(json);
        JsonSchemaLoader loader = new(document);
        loader.Read(json, new JsonSchemaResource(document, json, DefaultAddress, DraftOf(json) ?? JsonSchemaDraft.Draft7));
        foreach (ResolvedReference reference in references) loader.Add(reference);
        loader.Link();
        document.Subschemas = Math.Min(MaxSubschemas, document.Nodes.Count + document.References.Sum(other => other.Subschemas));
        return document;
    }

    public JsonSchemaNode Read(JsonNode json, JsonSchemaResource resource)
    {
        if (resource.Document.Nodes.TryGetValue(json, out JsonSchemaNode? node) || document.Nodes.TryGetValue(json, out node)) return node;
        PausePoint.Pass();
        if (document.Nodes.Count == MaxSubschemas)
            throw new SchemaException($"The schema exceeds the limit of {MaxSubschemas:N0} subschemas.");
        if (json.IsBoolean())
        {
            node = new JsonSchemaNode(json, resource) { Verdict = json.AsBoolean() };
            document.Nodes[json] = node;
            return node;
        }

        if (json is not JsonObject keywords) throw json.Invalid("A schema must be an object, true or false.");

        // A subschema that only a JSON pointer reaches gets no $id or anchor: it may be in another document, which must not change.
        node = _isLinking ? new JsonSchemaNode(json, resource) : CreateAndRegisterNode(keywords, resource);
        document.Nodes[json] = node;
        if (keywords["$ref"] is { } link) _links.Enqueue(new(node, link, IsDynamic: false));
        JsonNode? dynamicLink = node.Resource.Draft switch
        {
            JsonSchemaDraft.Draft2019 => keywords["$recursiveRef"],
            JsonSchemaDraft.Draft2020 => keywords["$dynamicRef"],
            _ => null,
        };
        if (dynamicLink is not null) _links.Enqueue(new(node, dynamicLink, IsDynamic: true));
        new JsonSchemaKeywords(this, keywords, node).Read();
        return node;
    }

    public JsonSchemaPattern Pattern(string text, JsonNode place)
    {
        if (_patterns.TryGetValue(text, out JsonSchemaPattern? known)) return known;
        if (text.Length > JsonSchemaPattern.MaxLength)
            throw place.Invalid($"The pattern exceeds the limit of {JsonSchemaPattern.MaxLength:N0} characters.");
        try
        {
            JsonSchemaPattern pattern = new(text);
            _patterns[text] = pattern;
            return pattern;
        }
        catch (ArgumentException)
        {
            throw place.Invalid($"{JsonSchemaText.Excerpt(text)} is not a valid regular expression.");
        }
    }

    private static JsonSchemaDraft? DraftOf(JsonNode json) => DraftAt((json as JsonObject)?["$schema"]?.AsText());

    private static JsonSchemaDraft? DraftAt(string? address) => address?.TrimEnd('#').Split('/') switch
    {
        [.., "draft-04", "schema"] => JsonSchemaDraft.Draft4,
        [.., "draft-06", "schema"] => JsonSchemaDraft.Draft6,
        [.., "draft-07", "schema"] => JsonSchemaDraft.Draft7,
        [.., "2019-09", "schema"] => JsonSchemaDraft.Draft2019,
        [.., "2020-12", "schema"] => JsonSchemaDraft.Draft2020,
        _ => null,
    };

    private static (string Address, string Fragment) Split(string link)
    {
        string[] parts = link.Split('#', 2);
        return (parts[0], parts.Length == 2 ? Uri.UnescapeDataString(parts[1]) : "");
    }

    private static Uri Absolute(JsonSchemaResource resource, string address)
    {
        if (!Uri.TryCreate(resource.Address, address, out Uri? absolute)) absolute = new Uri(DefaultAddress, Uri.EscapeDataString(address));
        if (absolute.AbsoluteUri.Length <= MaxAddressLength) return absolute;
        throw new SchemaException($"The address {JsonSchemaText.Excerpt(address)} exceeds the limit of {MaxAddressLength:N0} characters.");
    }

    /// <summary>Creates a subschema's node, and registers its $id as a resource and its anchors in their resource.</summary>
    private JsonSchemaNode CreateAndRegisterNode(JsonObject json, JsonSchemaResource resource)
    {
        JsonNode? id = json[resource.Draft == JsonSchemaDraft.Draft4 ? "id" : "$id"];
        // The older drafts ignore all keywords beside a $ref. Only the root keeps its id then.
        if (json.Parent is not null && json.IsOnlyRef(resource.Draft)) id = null;
        (string address, string fragment) = Split(id?.AsText() ?? "");
        if (address != "")
        {
            resource = new JsonSchemaResource(document, json, Absolute(resource, address), DraftOf(json) ?? resource.Draft);
            document.Resources.TryAdd(resource.Address.AbsoluteUri, resource);
        }

        JsonSchemaNode node = new(json, resource);
        if (fragment != "") resource.Anchors[fragment] = node;

        // Kafka Connect's converter writes the anchors of draft 4 without naming that draft.
        if (json["id"] is JsonValue old && old.ToString() is ['#', .. string oldAnchor]) resource.Anchors.TryAdd(oldAnchor, node);
        if (resource.Draft < JsonSchemaDraft.Draft2019) return node;
        if (json["$anchor"]?.AsText() is { } anchor) resource.Anchors[anchor] = node;
        if (json["$dynamicAnchor"]?.AsText() is { } name)
        {
            resource.DynamicAnchors[name] = node;
            resource.Anchors[name] = node;
        }

        // $recursiveAnchor has no name, so it is stored under the empty one.
        if (json == resource.Json && json["$recursiveAnchor"]?.GetValueKind() == JsonValueKind.True) resource.DynamicAnchors[""] = node;
        return node;
    }

    private void Add(ResolvedReference reference)
    {
        if (reference.Schema is not JsonSchema schema)
            throw new SchemaException($"The reference {JsonSchemaText.Excerpt(reference.Name)} is not a JSON Schema.");
        string name = Split(reference.Name).Address;
        document.References.Add(schema.Document);
        document.Resources.TryAdd(name, schema.Document.Root.Resource);
        document.Resources.TryAdd(Absolute(document.Root.Resource, name).AbsoluteUri, schema.Document.Root.Resource);
    }

    private void Link()
    {
        _isLinking = true;
        while (_links.TryDequeue(out PendingLink link))
        {
            (string address, string fragment) = Split(link.Ref.AsText());
            JsonSchemaResource? found = FindResource(link.Node.Resource, address);
            if (found is null && address.Split('/') is [_, "", "json-schema.org", ..] && DraftAt(address) is not null)
            {
                // The registry has no copy of the drafts' own schemas. It checks only that the value could be a schema.
                link.Node.Ref = Read(JsonNode.Parse(fragment == "" ? """{"type":["object","boolean"]}""" : "{}")!, link.Node.Resource);
                continue;
            }

            JsonSchemaResource resource = found ?? throw link.Ref.Invalid(
                $"{JsonSchemaText.Excerpt(address)} is not among the references, and the registry fetches nothing. "
                + "Register that schema, and add a reference with this name.");
            JsonSchemaNode target = FindFragment(resource, fragment)
                ?? throw link.Ref.Invalid($"There is no schema at {JsonSchemaText.Excerpt(link.Ref.AsText())}.");
            if (link.IsDynamic) link.Node.DynamicRef = (target, resource.DynamicAnchors.ContainsKey(fragment) ? fragment : null);
            else link.Node.Ref = target;
        }

        foreach ((JsonNode json, JsonSchemaNode node) in document.Nodes)
        {
            JsonSchemaNode? end = node.Ref;
            for (int i = 0; i < SchemaLimits.Depth && end is not null; i++) end = end.Ref;
            if (end is not null) throw json.Invalid($"The $ref leads into a loop, or exceeds the limit of {SchemaLimits.Depth} in a row.");
        }
    }

    private JsonSchemaResource? FindResource(JsonSchemaResource from, string address)
    {
        if (address == "") return from;
        string absolute = Absolute(from, address).AbsoluteUri;
        if (Find(from.Document.Resources) is { } direct) return direct;
        _indirectResources ??= IndirectResources();
        return Find(_indirectResources);

        JsonSchemaResource? Find(Dictionary<string, JsonSchemaResource> resources) =>
            resources.GetValueOrDefault(absolute) ?? resources.GetValueOrDefault(address);
    }

    private Dictionary<string, JsonSchemaResource> IndirectResources()
    {
        Dictionary<string, JsonSchemaResource> resources = [];
        HashSet<JsonSchemaDocument> seen = [];
        Queue<JsonSchemaDocument> waiting = new([document]);
        while (waiting.TryDequeue(out JsonSchemaDocument? next))
        {
            foreach ((string name, JsonSchemaResource resource) in next.Resources) resources.TryAdd(name, resource);
            foreach (JsonSchemaDocument reference in next.References.Where(seen.Add)) waiting.Enqueue(reference);
        }

        return resources;
    }

    private JsonSchemaNode? FindFragment(JsonSchemaResource resource, string fragment)
    {
        if (fragment is [not '/', ..]) return resource.Anchors.GetValueOrDefault(fragment);
        string[] steps = fragment.Split('/')[1..];
        JsonNode? json = steps.Aggregate<string, JsonNode?>(resource.Json, Child);

        // Confluent's registry takes $defs as another name for definitions.
        if (json is null && steps is ["$defs", ..]) json = steps[1..].Aggregate(Child(resource.Json, "definitions"), Child);
        return json is null ? null : Read(json, resource);
    }

    /// <summary>Follows one step of a JSON pointer, in which ~1 stands for / and ~0 for ~.</summary>
    private static JsonNode? Child(JsonNode? json, string step) => json switch
    {
        JsonObject members => members[step.Replace("~1", "/").Replace("~0", "~")],
        JsonArray items when int.TryParse(step, out int index) => items.ElementAtOrDefault(index),
        _ => null,
    };

    /// <summary>A $ref that is resolved once all subschemas are known.</summary>
    private readonly record struct PendingLink(JsonSchemaNode Node, JsonNode Ref, bool IsDynamic);
}
