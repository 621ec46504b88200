// The icons, as strokes on a grid of 24 by 24.

const circle = (x: number, y: number, r: number) => `M${x - r} ${y}a${r} ${r} 0 1 0 ${2 * r} 0a${r} ${r} 0 1 0 ${-2 * r} 0`;

const PATHS = {
  attach: "M20 11.5l-8 8a5 5 0 0 1-7-7l8.5-8.5a3.4 3.4 0 0 1 4.8 4.8L10 17a1.7 1.7 0 0 1-2.4-2.4L15 7.2",
  back: "M15 5l-7 7 7 7",
  ban: `${circle(12, 12, 9)}M5.6 5.6l12.8 12.8`,
  bell: "M6 16v-5a6 6 0 0 1 12 0v5l2 2H4zM10 21h4",
  chat: "M5 4h14a2 2 0 0 1 2 2v9a2 2 0 0 1-2 2H9l-5 4v-4.3A2 2 0 0 1 3 15V6a2 2 0 0 1 2-2z",
  close: "M6 6l12 12M18 6L6 18",
  copy: "M9 9h11v11H9zM5 15H4V4h11v1",
  delete: "M4 7h16M9 7V4h6v3M6 7l1 13h10l1-13M10 11v5M14 11v5",
  down: "M12 5v14M6 13l6 6 6-6",
  edit: "M4 20l1-4L16 5l3 3L8 19zM14 7l3 3",
  emoji: `${circle(12, 12, 9)}M8.5 14.5a4.2 4.2 0 0 0 7 0M9 9.5v.5M15 9.5v.5`,
  file: "M6 3h8l5 5v13H6zM14 3v5h5",
  info: `${circle(12, 12, 9)}M12 11v5M12 7.5v.5`,
  key: `${circle(8, 15, 4.5)}M11.2 11.8L20 3M16 7l3 3`,
  leave: "M10 4H5v16h5M10 12h11M17 8l4 4-4 4",
  link: "M10 14a4 4 0 0 0 5.7 0l3-3a4 4 0 0 0-5.7-5.7l-1 1M14 10a4 4 0 0 0-5.7 0l-3 3a4 4 0 0 0 5.7 5.7l1-1",
  lock: "M5 11h14v9H5zM8 11V8a4 4 0 0 1 8 0v3",
  muted: "M6 16v-5a6 6 0 0 1 12 0v5l2 2H4zM10 21h4M3 3l18 18",
  people: `${circle(9, 8, 3.5)}M2.5 20a6.5 6.5 0 0 1 13 0M16 4.8a3.5 3.5 0 0 1 0 6.4M18 14.5a6.5 6.5 0 0 1 3.5 5.5`,
  person: `${circle(12, 8, 3.7)}M5 20a7 7 0 0 1 14 0`,
  plus: "M12 5v14M5 12h14",
  reply: "M9 5L3 11l6 6M3 11h11a7 7 0 0 1 7 7v1",
  room: "M10 4L8 20M16 4l-2 16M4.5 9h16M3.5 15h16",
  search: `${circle(11, 11, 6.5)}M16 16l4.5 4.5`,
  send: "M4 4l17 8-17 8 3-8zM7 12h7",
  settings: `M4 7h8M17 7h3M4 17h3M12 17h8${circle(14.5, 7, 2.5)}${circle(9.5, 17, 2.5)}`,
  unlocked: "M5 11h14v9H5zM8 11V8a4 4 0 0 1 7.7-1.5",
  up: "M12 19V5M6 11l6-6 6 6",
};

export type IconName = keyof typeof PATHS;

export function Icon({ name }: { name: IconName }) {
  return (
    <svg class="icon" viewBox="0 0 24 24" aria-hidden="true">
      <path d={PATHS[name]} />
    </svg>
  );
}

export function IconButton(props: { icon: IconName; label: string; onClick: () => unknown; isExpanded?: boolean }) {
  const { icon, label, onClick, isExpanded } = props;
  return (
    <button type="button" class="icon-button" aria-label={label} title={label} aria-expanded={isExpanded} onClick={onClick}>
      <Icon name={icon} />
    </button>
  );
}
