using System.Text.Json.Nodes;

namespace Chronik.Site;

/// <summary>Makes the navigation from the headings and links of docs/README.md, so that nobody keeps a second list.</summary>
internal static class Navigation
{
    private const string Index = "docs/README.md";

    /// <summary>Returns the pages of the manual that the navigation lacks.</summary>
    public static IEnumerable<string> Write(Pages pages)
    {
        HashSet<string> placed = ["README.md", Index];
        JsonArray items = [Link("README.md"), Link(Index), .. ItemsOf(Index)];
        items[0]!["name"] = "Overview";
        pages.Write("docs/toc.yml", new JsonObject { ["items"] = items }.ToJsonString()); // JSON is YAML, too.
        return pages.Manual.Except(placed);

        // What the introduction links to comes last, and only if no section has it.
        List<JsonObject> ItemsOf(string index)
        {
            string[] parts = pages.Read(index).Split("\n## ");
            IEnumerable<JsonObject> sections =
                from section in parts[1..]
                let links = LinksIn(index, section)
                where links.Count > 0
                select new JsonObject { ["name"] = section.Split('\n')[0].Trim(), ["items"] = new JsonArray([.. links]) };
            return [.. sections, .. LinksIn(index, parts[0])];
        }

        // The index of a folder, such as that of the decisions, places only its own pages.
        List<JsonObject> LinksIn(string index, string text) =>
        [
            .. from page in pages.LinksIn(index, text)
               where page.EndsWith(".md", StringComparison.Ordinal)
               where index == Index || Path.GetDirectoryName(page) == Path.GetDirectoryName(index)
               where placed.Add(page)
               select Link(page),
        ];

        // Without a name, DocFX takes the page's title.
        JsonObject Link(string page)
        {
            JsonObject item = new() { ["href"] = $"../{Pages.CopyOf(page)}" };
            if (page.Split('/') is ["docs", _, "README.md"]) item["items"] = new JsonArray([.. ItemsOf(page)]);
            return item;
        }
    }
}
