using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using System.Text;
using System.Text.RegularExpressions;
using System.Xml.Linq;
using Microsoft.Build.Framework;
using Microsoft.Build.Utilities;

/// <summary>
/// Lists the packages that published files come from, with their copyrights, licences and own notices. The runtime of a self-contained
/// program comes from packages, too. MSBuild compiles this file for .NET Standard 2.0.
/// </summary>
public sealed class WriteNotices : Task
{
    private static readonly Regex NoticeName = new(@"^(licen[sc]e|notice|third-?party-?notices)(\.txt|\.md)?$", RegexOptions.IgnoreCase);

    private readonly StringBuilder _notices = new("This program contains the following software. The numbered texts follow the list.\n");
    private readonly List<string> _texts = [];

    public ITaskItem[] Published { get; set; } = [];

    public ITaskItem[] LicenseTexts { get; set; } = [];

    public ITaskItem[] LinkedLicenses { get; set; } = [];

    /// <summary>The executable that starts .NET comes from the SDK, so no package names it.</summary>
    public bool HasAppHost { get; set; }

    public string Destination { get; set; }

    public override bool Execute()
    {
        if (HasAppHost) Add(".NET application host", "Copyright (c) .NET Foundation and Contributors", "MIT", []);
        IEnumerable<IGrouping<string, ITaskItem>> packages = Published
            .Where(file => file.GetMetadata("ReferenceSourceTarget") != "ProjectReference") // Our own projects have package ids, too.
            .GroupBy(file => file.GetMetadata("NuGetPackageId"))
            .Where(files => files.Key.Length > 0)
            .OrderBy(files => files.Key, StringComparer.OrdinalIgnoreCase);
        foreach (IGrouping<string, ITaskItem> files in packages) AddPackage(files.Key, files.First().GetMetadata("FullPath"));
        if (Log.HasLoggedErrors) return false;

        for (int i = 0; i < _texts.Count; i++) _notices.Append($"\n================ Text {i + 1} ================\n\n{_texts[i]}\n");
        File.WriteAllText(Destination, _notices.ToString());
        return true;
    }

    private void AddPackage(string id, string publishedFile)
    {
        string manifest = id.ToLowerInvariant() + ".nuspec";
        string folder = Path.GetDirectoryName(publishedFile);
        while (folder is not null && !File.Exists(Path.Combine(folder, manifest))) folder = Path.GetDirectoryName(folder);
        if (folder is null)
        {
            Log.LogError($"The licence of {id} is unknown: no folder above {publishedFile} has {manifest}.");
            return;
        }

        XElement root = XElement.Parse(File.ReadAllText(Path.Combine(folder, manifest)));
        ITaskItem linked = LinkedLicenses.FirstOrDefault(item => item.ItemSpec == id);
        string copyright = linked?.GetMetadata("Copyright") ?? Field("copyright") ?? "";
        // Some packages have no copyright line, or only a link in its place.
        if (!Regex.IsMatch(copyright, @"(?i)copyright|\(c\)|\u00a9")) copyright = $"Copyright {Field("authors")}. {copyright}".TrimEnd();
        IEnumerable<string> ownFiles = Directory.GetFiles(folder).Where(file => NoticeName.IsMatch(Path.GetFileName(file)));
        Add($"{id} {Field("version")}", copyright, linked?.GetMetadata("License") ?? Field("license"), ownFiles);

        string Field(string name) => root.Descendants().FirstOrDefault(element => element.Name.LocalName == name)?.Value.Trim();
    }

    private void Add(string name, string copyright, string license, IEnumerable<string> ownFiles)
    {
        if (LicenseTexts.FirstOrDefault(item => item.GetMetadata("License") == license) is not { } text)
        {
            Log.LogError($"The licence of {name} is unknown: the package names {license ?? "none"}. If the licence allows shipping it, "
                + "add its text to deploy/notices/licenses, or name it as a LinkedLicense in deploy/notices/Notices.targets.");
            return;
        }

        _notices.Append($"\n{name}\n  {copyright}\n  {license}: text {NumberOf(text.GetMetadata("FullPath"))}\n");
        foreach (string file in ownFiles.OrderBy(file => file, StringComparer.Ordinal))
            _notices.Append($"  {Path.GetFileName(file)}: text {NumberOf(file)}\n");
    }

    /// <summary>Many packages have the same long text, which is printed once.</summary>
    private int NumberOf(string file)
    {
        string text = File.ReadAllText(file).Replace("\r\n", "\n").Trim('\n');
        if (!_texts.Contains(text)) _texts.Add(text);
        return _texts.IndexOf(text) + 1;
    }
}
