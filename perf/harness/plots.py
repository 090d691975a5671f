"""Charts as SVG, without libraries. Each has its own white background."""

import math

COLOURS = {"sluice": "#0b5394", "sluice-cached": "#9cc3e6", "upstream": "#d97706", "upstream-synced": "#7c2d12"}
NAMES = {"sluice": "Sluice, synced", "upstream-synced": "Kafka, synced", "sluice-cached": "Sluice, write caching",
         "upstream": "Kafka, not synced", "sluice-before": "The build of --before", "sluice-2": "Sluice, 2 reactors",
         "sluice-16": "Sluice, 16 reactors"}
WIDTH = 880
Point = tuple[float, float, float, bool]  # the median, the lowest, the highest, and whether it is filled
Panels = dict[str, dict[str, list[Point | None]]]  # title: subject: a point for each place, if it has one


def name_of(subject):
    return NAMES.get(subject, subject)


def escape(text):
    return str(text).replace("&", "&amp;").replace("<", "&lt;")


def label(x, y, text, anchor="start", more=""):
    return f'<text x="{x:.1f}" y="{y:.1f}" text-anchor="{anchor}" {more}>{escape(text)}</text>'


def line(x1, y1, x2, y2, colour, more=""):
    return f'<line x1="{x1:.1f}" y1="{y1:.1f}" x2="{x2:.1f}" y2="{y2:.1f}" stroke="{colour}" {more}/>'


def picture(title, height, parts):
    head = [f'<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 {WIDTH} {height}" width="{WIDTH}" font-family="sans-serif" '
            f'font-size="13" role="img"><title>{escape(title)}</title>',
            f'<rect width="{WIDTH}" height="{height}" rx="6" fill="white"/>', label(14, 24, title, more='font-size="15"')]
    return "\n".join([*head, *parts, "</svg>\n"])


def box(x, y, width, height, colour):
    return f'<rect x="{x:.1f}" y="{y:.1f}" width="{width:.1f}" height="{height:.1f}" fill="{colour}"/>'


def colour_of(subject):
    return COLOURS.get(subject, "#9ca3af")


def legend(subjects):
    """At the right of the title."""
    x, out = WIDTH, []
    for subject in reversed(subjects):
        x -= 32 + 7 * len(name_of(subject))
        out += [box(x, 13, 12, 12, colour_of(subject)), label(x + 17, 24, name_of(subject))]
    return out


def timeline(title, phases, rows, before_s=3):
    """phases: [(title, seconds)]. rows: {subject: [[[(seconds since the event, ms)] for each round] for each phase]}.

    Every round is a line of its own: a median would hide a peak that comes a second later in each.
    """
    x, top, high, gap = 62, 54, 120, 8
    points = [ms for row in rows.values() for rounds in row for series in rounds for _, ms in series] or [1]
    decades = max(math.log10(max(points)) + 0.1, 4.2)
    per_s = (WIDTH - x - 14 - gap * (len(phases) - 1)) / (sum(before_s + seconds for _, seconds in phases) or 1)
    levels = {10**e: top + high * (1 - e / decades) for e in range(int(decades) + 1)}
    out = [label(x - 6, y + 4, f"{ms} ms" if ms < 1000 else f"{ms // 1000} s", "end", 'font-size="12"') for ms, y in levels.items()]
    for i, (name, seconds) in enumerate(phases):
        wide, event = (before_s + seconds) * per_s, x + before_s * per_s
        out += [box(x, top, wide, high, "#f3f4f6"), label(x + wide / 2, top - 6, name, "middle")]
        out += [line(x, y, x + wide, y, "#d1d5db") for y in levels.values()]
        out.append(line(event, top, event, top + high, "#444", 'stroke-dasharray="3 3"'))
        for subject, row in reversed(rows.items()):
            for series in row[i]:
                places = " ".join(f"{event + t * per_s:.1f},{top + high * (1 - math.log10(max(ms, 1)) / decades):.1f}"
                                  for t, ms in series if -before_s <= t <= seconds)
                out.append(f'<polyline points="{places}" fill="none" stroke="{COLOURS[subject]}" stroke-width="1.4" '
                           'stroke-opacity="0.75" stroke-linejoin="round"/>')
        out += [label(event + s * per_s, top + high + 16, f"{s} s" if s else "0", "middle", 'font-size="12"')
                for s in range(0, int(seconds) - 1, 5)]
        x += wide + gap
    return picture(title, top + high + 24, [*legend(rows), *out])


def curves(title: str, panels: Panels, places: list[str], axis: str) -> str:
    """The panels stand side by side, and share a logarithmic scale."""
    values = [v for panel in panels.values() for curve in panel.values() for point in curve if point for v in point[:3]] or [1]
    ticks = [m * 10**e for e in range(-2, 6) for m in (1, 3)]
    low, high = max(t for t in ticks if t <= min(values)), min(t for t in ticks if t > max(values))
    top, tall, wide = 60, 170, (WIDTH - 14) / len(panels)

    def y(value: float) -> float:
        return top + tall * math.log(high / value) / math.log(high / low)

    out = legend(next(iter(panels.values())))
    for i, (name, panel) in enumerate(panels.items()):
        left, right = i * wide + 56, (i + 1) * wide
        xs = [left + (right - left) * (k + 0.5) / len(places) for k in range(len(places))]
        out += [label(left, top - 10, name, more='font-weight="bold"'), label((left + right) / 2, top + tall + 36, axis, "middle")]
        out += [label(x, top + tall + 18, place, "middle") for x, place in zip(xs, places, strict=True)]
        for tick in (t for t in ticks if low <= t <= high):
            out += [line(left, y(tick), right, y(tick), "#e5e7eb"), label(left - 6, y(tick) + 4, f"{tick:,g}", "end")]
        for shift, (subject, curve) in reversed(list(enumerate(panel.items()))):
            colour = colour_of(subject)
            points = [(x + 5 * shift - 2.5 * (len(panel) - 1), point) for x, point in zip(xs, curve, strict=True) if point]
            path = " ".join(f"{x:.1f},{y(median):.1f}" for x, (median, *_) in points)
            out.append(f'<polyline points="{path}" fill="none" stroke="{colour}" stroke-width="2.5"/>')
            for x, (median, lowest, highest, filled) in points:
                out += [line(x, y(lowest), x, y(highest), colour), f'<circle cx="{x:.1f}" cy="{y(median):.1f}" r="3.5" stroke="{colour}" '
                        f'stroke-width="1.5" fill="{colour if filled else "white"}"/>']
    return picture(title, top + tall + 48, out)


def columns(title, groups, reference, value):
    """groups: {the lines of a label: {subject: value}}. A grey column before them has the label `reference` and `value`."""
    out = legend(dict.fromkeys(subject for group in groups.values() for subject in group))
    groups = {reference: {"": value}, **groups}
    floor, each = 150, (WIDTH - 20) / len(groups)
    scale = 98 / max(v for group in groups.values() for v in group.values())
    wide = min(34, (each - 16) / max(map(len, groups.values())))
    for i, (lines, group) in enumerate(groups.items()):
        middle = 10 + each * (i + 0.5)
        out += [label(middle, floor + 17, lines[0], "middle"), label(middle, floor + 32, lines[1], "middle", 'font-size="12" fill="#555"')]
        for k, (subject, v) in enumerate(group.items()):
            x = middle + wide * (k - len(group) / 2)
            out += [box(x + 1, floor - v * scale, wide - 2, v * scale, colour_of(subject)),
                    label(x + wide / 2, floor - v * scale - 4, f"{v:.0f}", "middle", 'font-size="12"')]
    return picture(title, floor + 40, [*out, line(14, floor, WIDTH - 14, floor, "#444")])


def bars(title, groups):
    """groups: {heading: {subject: (median, lowest, highest, text)}}. Sluice's bars are filled, and Kafka's hollow."""
    left, y, out = 170, 36, []
    scale = (WIDTH - left - 130) / max(highest for group in groups.values() for _, _, highest, _ in group.values())
    for heading, group in groups.items():
        y += 22
        out.append(label(14, y, heading, more='font-weight="bold"'))
        for subject, (median, lowest, highest, text) in group.items():
            y += 20
            colour = COLOURS[subject.partition("-")[0]]
            out += [label(left - 8, y, name_of(subject), "end"), label(left + highest * scale + 8, y, text),
                    f'<rect x="{left}" y="{y - 12}" width="{median * scale:.1f}" height="14" stroke="{colour}" fill="{colour}" '
                    f'fill-opacity="{0.55 if subject.startswith("sluice") else 0.08}"/>',
                    line(left + lowest * scale, y - 5, left + highest * scale, y - 5, "black", 'stroke-width="2"')]
    return picture(title, y + 16, out)


def heat_map(title, columns):
    """columns: {column: {row: ratio or None}}. Cells are green from 1 and red below it."""
    rows = list(dict.fromkeys(row for cells in columns.values() for row in cells))
    left, top, cell_w, cell_h = 20 + 7 * max(map(len, rows), default=0), 60, 110, 18
    width, height = max(left + cell_w * len(columns) + 10, 420), top + cell_h * len(rows) + 10
    out = [
        f'<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 {width} {height}" width="{width}" font-family="sans-serif" font-size="12">',
        f'<rect width="{width}" height="{height}" fill="white"/><text x="10" y="22" font-size="15">{escape(title)}</text>',
    ]
    out += [f'<text x="{left - 6}" y="{top + cell_h * r + 13}" text-anchor="end">{escape(row)}</text>' for r, row in enumerate(rows)]
    for c, (column, cells) in enumerate(columns.items()):
        x = left + cell_w * c
        out.append(f'<text x="{x + cell_w / 2}" y="{top - 8}" text-anchor="middle">{escape(column)}</text>')
        for row, value in cells.items():
            if value is None:
                continue
            y, depth = top + cell_h * rows.index(row), min(abs(value - 1) / 0.2, 1)
            colour = f"hsl({150 if value >= 1 else 5}, 55%, {92 - 27 * depth:.0f}%)"
            out.append(f'<rect x="{x}" y="{y}" width="{cell_w - 2}" height="{cell_h - 2}" fill="{colour}"/>')
            out.append(f'<text x="{x + cell_w / 2}" y="{y + 13}" text-anchor="middle">{value:.2f}</text>')
    out.append("</svg>\n")
    return "\n".join(out)
